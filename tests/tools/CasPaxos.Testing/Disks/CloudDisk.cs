using System.Diagnostics;
using System.Runtime.InteropServices;

namespace CasPaxos.Testing.Disks;

/// <summary>The requests that a <see cref="CloudDisk"/> has served. The layout is that of the model.</summary>
public readonly record struct DiskWork(long Reads, long ReadBytes, long Writes, long WrittenBytes)
{
    public long Operations => Reads + Writes;

    public long Bytes => ReadBytes + WrittenBytes;
}

/// <summary>
/// One modelled network disk, with 3,000 operations and 125 MB a second, for the processes that a test starts.
/// <c>cloud-disk.c</c> describes the model. It has no effect until it is turned on.
/// </summary>
public sealed class CloudDisk : IDisposable
{
    private const int PageBytes = 4096;
    private const int SettingsBytes = 2 * sizeof(long);

    private readonly TemporaryFolder _folder = new("caspaxos-cloud-disk-");

    private CloudDisk()
    {
    }

    public DiskWork Work
    {
        get
        {
            Span<DiskWork> work = [default];
            using var state = File.OpenHandle(State, share: FileShare.ReadWrite);
            RandomAccess.Read(state, MemoryMarshal.AsBytes(work), SettingsBytes);
            return work[0];
        }
    }

    private string State => _folder.PathOf("state");

    private string Library => _folder.PathOf("cloud-disk.so");

    public static async Task<CloudDisk> CreateAsync()
    {
        var disk = new CloudDisk();
        await DiskShim.CompileAsync("cloud-disk.c", disk.Library);
        await File.WriteAllBytesAsync(disk.State, []);

        // PostgreSQL runs as another user.
        await Processes.RunAsync(Processes.Command("chmod", "-R", "a+rX", disk._folder.PathOf()));
        await Processes.RunAsync(Processes.Command("chmod", "a+w", disk.State));
        return disk;
    }

    /// <summary>Runs some work, and returns its time with the most operations and megabytes on any disk.</summary>
    public static async Task<(double Seconds, long Operations, double Megabytes)> MeasureAsync(
        IEnumerable<CloudDisk> disks, Func<Task> work)
    {
        var (watched, clock) = (disks.Select(static disk => (disk, before: disk.Work)).ToList(), Stopwatch.StartNew());
        await Task.Run(work);
        return (
            clock.Elapsed.TotalSeconds,
            watched.Max(static one => one.disk.Work.Operations - one.before.Operations),
            watched.Max(static one => one.disk.Work.Bytes - one.before.Bytes) / 1e6);
    }

    /// <summary>Returns the environment variables of a process that has a folder on this disk.</summary>
    public Dictionary<string, string> EnvironmentFor(string folder) =>
        new() { ["LD_PRELOAD"] = Library, ["CLOUD_DISK"] = State, ["CLOUD_DISK_ROOT"] = folder };

    /// <summary>Does the same for a process with a folder on each of several disks.</summary>
    public static Dictionary<string, string> EnvironmentFor(IReadOnlyList<CloudDisk> disks, string[] folders) =>
        new(disks[0].EnvironmentFor(string.Join(':', folders)))
        {
            ["CLOUD_DISK"] = string.Join(':', disks.Select(static disk => disk.State)),
        };

    /// <summary>Turns the disks of this very process on; or off, with a slowness of 0.</summary>
    public static void SetOwn(long? cacheBytes, int slowness) => Array.ForEach(
        Environment.GetEnvironmentVariable("CLOUD_DISK")!.Split(':'), state => Set(state, cacheBytes, slowness));

    /// <param name="cacheBytes">The size of the page cache, which begins empty; null if all data is cached.</param>
    /// <param name="slowness">Multiplies all times, so that the disk limits a run on a small machine.</param>
    public void TurnOn(long? cacheBytes, int slowness = 1) => Set(State, cacheBytes, slowness);

    public void Dispose() => _folder.Dispose();

    private static void Set(string path, long? cacheBytes, int slowness)
    {
        using var state = File.OpenHandle(path, access: FileAccess.Write, share: FileShare.ReadWrite);
        RandomAccess.Write(state, MemoryMarshal.AsBytes([slowness, cacheBytes / PageBytes ?? -1]), fileOffset: 0);
    }
}
