namespace CasPaxos.Orleans.Chaos;

/// <summary>The time of day of the processes that start with <see cref="Launcher"/>. It uses libfaketime.</summary>
/// <param name="file">Holds the offset. The library reads it every second.</param>
internal sealed class FakeClock(string file, int hours)
{
    private static readonly string? Library = Directory.GetDirectories("/usr/lib")
        .Concat(["/usr/lib", "/usr/lib64"])
        .Select(static folder => Path.Combine(folder, "faketime", "libfaketimeMT.so.1")).FirstOrDefault(File.Exists);

    public static string? SkipReason => Library is null ? "A clock can jump only with the package libfaketime." : null;

    /// <summary>How far it is to jump.</summary>
    public int Hours => hours;

    public string[] Launcher =>
    [
        "env", $"LD_PRELOAD={Library}", $"FAKETIME_TIMESTAMP_FILE={file}", "FAKETIME_CACHE_DURATION=1",
        "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0", "NO_FAKE_STAT=1",
    ];

    /// <summary>Deletes the shared memory that the library leaves behind when its process is killed.</summary>
    public static void CleanUpAfter(int process)
    {
        File.Delete($"/dev/shm/faketime_shm_{process}");
        File.Delete($"/dev/shm/sem.faketime_sem_{process}");
    }

    public void Set(int offset)
    {
        // The library must never find half a file.
        File.WriteAllText($"{file}.next", $"{offset:+0;-0}h\n");
        File.Move($"{file}.next", file, overwrite: true);
    }
}
