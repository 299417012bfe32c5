using System.ComponentModel;
using System.Diagnostics;

namespace CasPaxos.Client;

/// <summary>The command of a lock on Windows and macOS, under a <see cref="Watchdog"/>.</summary>
/// <param name="line">The program and its arguments.</param>
/// <param name="token">The fencing token; null for none.</param>
/// <param name="grace">The time between SIGTERM and SIGKILL.</param>
internal sealed class WatchedCommand(string[] line, string? token, TimeSpan grace)
{
    private readonly TaskCompletionSource<int> _started = new();

    /// <summary>Passes a signal on. Windows has none, and its console tells the command of Ctrl-C.</summary>
    public void Pass(int signal) => _ = _started.Task.ContinueWith(
        id => OperatingSystem.IsWindows() ? 0 : Linux.Kill(id.Result, signal), TaskScheduler.Default);

    /// <param name="findDeadline">Returns the tick count until which the command may run; 0 after a loss.</param>
    /// <param name="interval">How often it is asked.</param>
    /// <param name="lost">Cancelled when the lock is lost.</param>
    /// <returns>Null if the watchdog has died, and the command was ended for that reason.</returns>
    public async Task<(CommandEnd End, int Number)?> RunAsync(
        Func<long> findDeadline, TimeSpan interval, CancellationToken lost)
    {
        using var watchdog = await Watchdog.StartAsync(); // First, so that it is no member of the job.
        using var child = new Process { StartInfo = new(line[0], line[1..]) };
        if (OperatingSystem.IsWindows())
        {
            WindowsJob.Enclose();
            child.StartInfo = WindowsCommand.Prepare(line);
        }

        child.StartInfo.Environment[ChildProcess.TokenVariable] = token;
        try
        {
            if (findDeadline() == 0)
            {
                return (CommandEnd.Expired, 0);
            }

            child.Start();
        }
        catch (Win32Exception failure)
        {
            return (CommandEnd.NotStarted, failure.NativeErrorCode);
        }

        watchdog.Send(child.Id);
        _started.SetResult(child.Id);
        var exit = child.WaitForExitAsync(CancellationToken.None);
        while (!exit.IsCompleted && !lost.IsCancellationRequested && !watchdog.HasEnded
            && findDeadline() is > 0 and var deadline)
        {
            watchdog.Send(deadline);
            await exit.WaitAsync(interval, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var (hasExited, isUnwatched) = (child.HasExited, watchdog.HasEnded);
        var hadOthers = await EndAsync(child, hasExited);
        await exit;
        return await watchdog.DismissAsync() ? (CommandEnd.Expired, 0)
            : hasExited ? (hadOthers ? CommandEnd.LeftOthers : CommandEnd.Exited, child.ExitCode)
            : isUnwatched ? null
            : (CommandEnd.Expired, 0);
    }

    /// <returns>True if the command had ended, and had left processes behind.</returns>
    private async Task<bool> EndAsync(Process child, bool hasExited)
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsJob.EndMembers(WindowsJob.Name, Environment.ProcessId).Any(id => id != child.Id);
        }

        if (!hasExited)
        {
            // They are listed first, because SIGTERM makes orphans of some.
            var tree = ProcessTree.Find(child.Id);
            tree.ForEach(static id => _ = Linux.Kill(id, Linux.SigTerm));
            await Task.Delay(grace);
            ProcessTree.Kill(tree);
        }

        return false;
    }
}
