using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace CasPaxos.Testing;

/// <summary>Starts programs and sends signals to processes. Works only on Linux.</summary>
internal static class Processes
{
    public const int SigInt = 2;
    public const int SigQuit = 3;
    public const int SigKill = 9;
    public const int SigTerm = 15;
    public const int SigCont = 18;
    public const int SigStop = 19;

    /// <summary>True if this process runs as root. PostgreSQL refuses to run as root.</summary>
    public static bool IsRoot { get; } = OperatingSystem.IsLinux() && EffectiveUserId() == 0;

    /// <summary>Prepares the start of a PostgreSQL program. If we are root, its user is <c>postgres</c>.</summary>
    public static ProcessStartInfo AsPostgres(string program, params ReadOnlySpan<string> arguments)
    {
        // The program replaces setpriv in the same process, so the process id is that of the program.
        string[] user = IsRoot ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"] : [];
        string[] line = [.. user, PostgresBinaries.PathOf(program), .. arguments];
        var start = Command(line[0], line.AsSpan(1));
        start.WorkingDirectory = "/";
        start.Environment["LC_ALL"] = "C";
        return start;
    }

    /// <summary>Does the same as <see cref="AsPostgres"/>, and appends the output of the program to a file.</summary>
    public static ProcessStartInfo AsPostgresInto(
        string log, string program, params ReadOnlySpan<string> arguments)
    {
        var plain = AsPostgres(program, arguments);
        var start = Into(log, [plain.FileName, .. plain.ArgumentList]);
        start.WorkingDirectory = plain.WorkingDirectory;
        start.Environment["LC_ALL"] = "C";
        return start;
    }

    /// <summary>
    /// Prepares the start of a program as the current user. A shell appends its output to a file. If this process read
    /// the output from a pipe, each program would occupy a thread of the pool, and the code under test could be left
    /// without threads.
    /// </summary>
    /// <param name="log">The file for the output.</param>
    /// <param name="line">The program and its arguments. The program replaces the shell in the same process.</param>
    public static ProcessStartInfo Into(string log, IEnumerable<string> line) =>
        new("sh", ["-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1", "sh", log, .. line]);

    /// <summary>Runs a program until it ends.</summary>
    /// <returns>True if its exit code was 0, and its output.</returns>
    public static async Task<(bool Succeeded, string Output)> TryRunAsync(ProcessStartInfo start)
    {
        var result = await Process.RunAndCaptureTextAsync(start);
        return (result.ExitStatus.ExitCode == 0, result.StandardOutput + result.StandardError);
    }

    /// <summary>Runs a program until it ends.</summary>
    /// <exception cref="InvalidOperationException">The program failed. The message contains its output.</exception>
    public static async Task RunAsync(ProcessStartInfo start)
    {
        var (succeeded, output) = await TryRunAsync(start);
        if (!succeeded)
        {
            throw new InvalidOperationException($"{start.FileName} {string.Join(' ', start.ArgumentList)}: {output}");
        }
    }

    /// <summary>Prepares the start of a system program as the current user.</summary>
    public static ProcessStartInfo Command(string program, params ReadOnlySpan<string> arguments) =>
        new(program, [.. arguments]) { RedirectStandardOutput = true, RedirectStandardError = true };

    /// <summary>
    /// Returns the ids of a process and of its current children. The first one is the process itself.
    /// </summary>
    public static IReadOnlyList<int> Family(int parent)
    {
        var family = new List<int> { parent };
        foreach (var folder in Directory.EnumerateDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var id)
                && ReadStatus(folder)?.Parent == parent)
            {
                family.Add(id);
            }
        }

        return family;
    }

    /// <summary>Sends a signal. Has no effect if the process has ended.</summary>
    public static void Signal(int id, int signal) => _ = SendSignal(id, signal);

    /// <summary>
    /// Freezes a process, and waits until none of its threads can run. The signal stops them only once one of them
    /// gets a core, so on a busy machine the others can still answer a request.
    /// </summary>
    public static void Pause(int id)
    {
        Signal(id, SigStop);

        // The limit is for a process that somebody else continues meanwhile.
        SpinWait.SpinUntil(() => !HasLiveThread(id), TimeSpan.FromSeconds(30));
    }

    /// <summary>True if a process group still has a process.</summary>
    public static bool IsGroupAlive(int id) => SendSignal(-id, 0) == 0;

    /// <summary>True if a process exists and is not a zombie.</summary>
    public static bool IsAlive(int id) => StateOf($"/proc/{id}") is not ('Z' or 'X');

    /// <summary>A thread that waits for a disk does not count, because it stops before it leaves the kernel.</summary>
    private static bool HasLiveThread(int id)
    {
        try
        {
            return Directory.GetDirectories($"/proc/{id}/task").Any(static thread => StateOf(thread) is 'R' or 'S');
        }
        catch (IOException)
        {
            return false; // The process has ended in the meantime.
        }
    }

    /// <summary>Returns the letter that ps shows for a process or a thread, and X if it has ended.</summary>
    private static char StateOf(string folder) => ReadStatus(folder)?.State ?? 'X';

    private static (char State, int Parent)? ReadStatus(string folder)
    {
        try
        {
            // The fields follow the name of the program. The name may contain spaces and brackets.
            var stat = File.ReadAllText($"{folder}/stat");
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return (fields[0][0], int.Parse(fields[1], CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            return null; // The process has ended in the meantime.
        }
    }

    [DllImport("libc", EntryPoint = "kill", ExactSpelling = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SendSignal(int id, int signal);

    [DllImport("libc", EntryPoint = "geteuid", ExactSpelling = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern uint EffectiveUserId();
}
