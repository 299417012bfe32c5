using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using CasPaxos.Coordination;

namespace CasPaxos.Client;

/// <summary>Runs a command for as long as a lock is held.</summary>
internal static class ChildProcess
{
    public const string TokenVariable = "CASPAXOS_FENCING_TOKEN";

    private const int SigKill = 9;
    private const int SigTerm = 15;

    private static readonly (PosixSignal Name, int Number)[] Passed =
        [(PosixSignal.SIGHUP, 1), (PosixSignal.SIGINT, 2), (PosixSignal.SIGQUIT, 3), (PosixSignal.SIGTERM, SigTerm)];

    /// <param name="line">The program and its arguments.</param>
    /// <param name="handle">The lock.</param>
    /// <param name="grace">The time between SIGTERM and SIGKILL after a loss. It ends before others take over.</param>
    /// <param name="interruption">Stops handling signals: this process must not end before the command.</param>
    /// <returns>The exit code of the command.</returns>
    public static async Task<int> RunAsync(string[] line, LockHandle handle, TimeSpan grace, Interruption interruption)
    {
        interruption.Token.ThrowIfCancellationRequested();
        using var child = Start(line, handle);
        int[] family = []; // A shell that ends leaves its children behind, so they are found before each signal.
        var signals = Array.ConvertAll(Passed, signal => PosixSignalRegistration.Create(signal.Name, received =>
        {
            received.Cancel = true;
            family = FamilyOf([child.Id, .. family]);
            Signal([child.Id], signal.Number);
        }));
        interruption.StopListening();
        Signal(interruption.Happened ? [child.Id] : [], SigTerm); // The signal arrived during the start.
        await child.WaitForExitAsync(handle.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        family = child.HasExited && family is [] ? [] : FamilyOf([child.Id, .. family]);
        if (!child.HasExited || family.Length > 0)
        {
            Signal(family, SigTerm);
            await Task.Delay(ProcessContext.Min(grace, TimeSpan.FromSeconds(5)));
            child.Kill(entireProcessTree: true);
            Signal(FamilyOf(family), SigKill);
            await child.WaitForExitAsync();
        }

        Array.ForEach(signals, static signal => signal.Dispose());
        return child.ExitCode;
    }

    private static Process Start(string[] line, LockHandle handle)
    {
        var start = new ProcessStartInfo(line[0], line[1..]);
        start.Environment[TokenVariable] = handle.IsExclusive ? $"{handle.Token}" : null;
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception failure)
        {
            var reason = Marshal.GetPInvokeErrorMessage(failure.NativeErrorCode);
            throw new CommandFailedException(ExitCodes.NotStarted, $"'{line[0]}' cannot be started: {reason}.");
        }
    }

    /// <summary>Returns the processes that still exist and, on Linux, their descendants.</summary>
    private static int[] FamilyOf(int[] ids)
    {
        var children = (OperatingSystem.IsLinux() ? Process.GetProcesses() : []).Select(static one => one.Id)
            .ToLookup(FindParent);
        return [.. ids.SelectMany(Below).Distinct()
            .Where(static id => !OperatingSystem.IsLinux() || FindParent(id) is not null)];

        IEnumerable<int> Below(int id) => [id, .. children[$"{id}"].SelectMany(Below)];
    }

    private static string? FindParent(int id)
    {
        try
        {
            return File.ReadAllText($"/proc/{id}/stat").Split(") ")[^1].Split(' ').ElementAtOrDefault(1);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Windows has no signals. Its console tells the command of Ctrl-C.</summary>
    private static void Signal(int[] ids, int signal) =>
        Array.ForEach(OperatingSystem.IsWindows() ? [] : ids, id => _ = Kill(id, signal));

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Kill(int id, int signal);
}
