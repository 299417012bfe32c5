using System.Diagnostics;

namespace CasPaxos.Local;

/// <summary>
/// Starts programs whose output is appended to a file. The test harness is built from this source file too.
/// </summary>
internal static class ProcessLog
{
    /// <summary>
    /// Starts a program. On Windows, this process copies its output, and takes it along when it ends. Elsewhere, a
    /// shell opens the file, and the program replaces the shell.
    /// </summary>
    /// <remarks>
    /// A <see cref="ProcessStartInfo.StandardOutputHandle"/> would not do. .NET opens no file in the system's append
    /// mode, so programs that share a log would overwrite each other.
    /// </remarks>
    /// <param name="log">The file.</param>
    /// <param name="line">The program and its arguments.</param>
    /// <param name="prepare">Sets the environment, and the like.</param>
    /// <returns>The process, and a task that ends when the file lacks nothing of an output that has ended.</returns>
    public static (Process Process, Task Written) Start(
        string log, IReadOnlyList<string> line, Action<ProcessStartInfo> prepare)
    {
        if (!OperatingSystem.IsWindows())
        {
            var shell = new ProcessStartInfo(
                "sh", ["-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1", "sh", log, .. line]);
            prepare(shell);
            return (Process.Start(shell)!, Task.CompletedTask);
        }

        var start = new ProcessStartInfo(line[0], line.Skip(1))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            CreateNoWindow = true, // Otherwise closing our console would end it without an orderly stop.
            KillOnParentExit = true,
        };
        prepare(start);
        var file = new FileStream(
            log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        var process = Process.Start(start)!;
        return (process, CopyAsync(file, [process.StandardOutput.BaseStream, process.StandardError.BaseStream]));
    }

    /// <summary>Reads a file that may be open for writing. A missing one is empty.</summary>
    public static string Read(string log)
    {
        if (!File.Exists(log))
        {
            return "";
        }

        using var reader = new StreamReader(
            new FileStream(log, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        return reader.ReadToEnd();
    }

    /// <summary>Windows reads such pipes only synchronously, so each gets a thread.</summary>
    private static async Task CopyAsync(FileStream file, Stream[] outputs)
    {
        await using var shared = Stream.Synchronized(file);
        await Task.WhenAll(outputs.Select(output => Task.Factory.StartNew(
            () => Copy(output, shared), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
    }

    private static void Copy(Stream output, Stream file)
    {
        try
        {
            output.CopyTo(file);
        }
        catch (IOException)
        {
            output.CopyTo(Stream.Null); // A full disk must not block the program.
        }
    }
}
