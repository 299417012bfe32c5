using System.Diagnostics;

namespace CasPaxos.Testing;

/// <summary>Reads the files of a store that runs in this process.</summary>
public static class OpenFiles
{
    /// <summary>On Unix, another process reads it. If this one closed the file, it would lose SQLite's locks.</summary>
    public static byte[] Read(string path)
    {
        using var cat = OperatingSystem.IsWindows()
            ? null
            : Process.Start(new ProcessStartInfo("cat", [path]) { RedirectStandardOutput = true });
        using var file = cat?.StandardOutput.BaseStream
            ?? new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using var bytes = new MemoryStream();
        file.CopyTo(bytes);
        cat?.WaitForExit();
        return cat is { ExitCode: not 0 } ? throw new IOException($"{path} cannot be read.") : bytes.ToArray();
    }

    /// <summary>Copies a store's folder as a kill would leave it.</summary>
    public static void CopyFolder(string from, string to)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(to);
            List(from).ForEach(file => File.WriteAllBytes(Path.Combine(to, Path.GetFileName(file)), Read(file)));
            return;
        }

        using var copy = Process.Start("cp", ["-r", from, to]);
        copy.WaitForExit();
    }

    /// <summary>Leaves out SQLite's index of the log, which has no data, and of which Windows locks parts.</summary>
    public static List<string> List(string folder) =>
    [
        .. Directory.GetFiles(folder, "*", SearchOption.AllDirectories)
            .Where(static file => !file.EndsWith("-shm", StringComparison.Ordinal)),
    ];
}
