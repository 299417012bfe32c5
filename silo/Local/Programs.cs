using System.Diagnostics;
using System.Runtime.InteropServices;
using CasPaxos.Local;

namespace CasPaxos.Silo;

/// <summary>Starts other programs.</summary>
internal static class Programs
{
    /// <summary>How long the last output of a program may take to reach its log.</summary>
    public static readonly TimeSpan LogPatience = TimeSpan.FromSeconds(2);

    /// <summary>True if this process has root rights. PostgreSQL refuses to run with them.</summary>
    public static bool IsRoot => OperatingSystem.IsLinux() && EffectiveUserId() == 0;

    /// <summary>Runs a program to its end. Its output goes to a file.</summary>
    /// <exception cref="LocalException">The program failed; the message contains the end of its output.</exception>
    public static async Task RunAsync(string log, IReadOnlyList<string> line, CancellationToken cancellationToken)
    {
        var (started, written) = Start(log, line, environment: null);
        using var process = started;
        process.StandardInput.Close();
        await process.WaitForExitAsync(cancellationToken);
        if (process.ExitCode != 0)
        {
            await Task.WhenAny(written, Task.Delay(LogPatience, cancellationToken));
            throw new LocalException($"{string.Join(' ', line)} failed: {Tail(log)}");
        }
    }

    /// <summary>Starts a program. Its output goes to a file, and its input ends with this process.</summary>
    public static (Process Process, Task Written) Start(
        string log, IReadOnlyList<string> line, IReadOnlyDictionary<string, string>? environment) =>
        ProcessLog.Start(log, line, start =>
        {
            start.WorkingDirectory = OperatingSystem.IsWindows() ? Environment.SystemDirectory : "/";
            start.RedirectStandardInput = true;
            foreach (var (name, value) in environment ?? new Dictionary<string, string>())
            {
                start.Environment[name] = value;
            }
        });

    /// <summary>The last lines of a file, for a message.</summary>
    public static string Tail(string file) => ProcessLog.Read(file).TrimEnd() is [_, ..] text
        ? string.Join('\n', text.Split('\n').TakeLast(12))
        : "it printed nothing.";

    [DllImport("libc", EntryPoint = "geteuid", ExactSpelling = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern uint EffectiveUserId();
}

/// <summary>The development cluster cannot start; the message says why.</summary>
internal sealed class LocalException(string message) : Exception(message);
