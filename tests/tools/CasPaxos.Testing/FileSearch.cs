using System.Diagnostics;
using System.Text;

namespace CasPaxos.Testing;

/// <summary>Searches the files of running stores.</summary>
public static class FileSearch
{
    private const int TriesMax = 20;

    /// <summary>
    /// Returns the files in and below a folder that contain a text. On Unix, another process reads them: if this one
    /// closed a file, it would lose SQLite's locks on it.
    /// </summary>
    public static async Task<string[]> FindAsync(string folder, string text)
    {
        if (OperatingSystem.IsWindows())
        {
            var bytes = Encoding.UTF8.GetBytes(text);
            return [.. OpenFiles.List(folder).Where(file => OpenFiles.Read(file).AsSpan().IndexOf(bytes) >= 0)];
        }

        // A search fails if a running store deletes a temporary file meanwhile.
        for (var tries = 0; tries < TriesMax; tries++)
        {
            var grep = await Process.RunAndCaptureTextAsync("grep", ["-rlaF", "--", text, folder]);
            if (grep.ExitStatus.ExitCode <= 1)
            {
                return grep.StandardOutput.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            }
        }

        throw new IOException($"{folder} cannot be searched.");
    }
}
