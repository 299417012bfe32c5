using System.Runtime.InteropServices;
using System.Text;
using CasPaxos.Coordination;

namespace CasPaxos.Client;

/// <summary>
/// Runs a command while a lock is held. On Linux, a <see cref="Keeper"/> starts and ends it. Elsewhere, it is a <see
/// cref="WatchedCommand"/>.
/// </summary>
/// <param name="line">The program and its arguments.</param>
/// <param name="context">Stops handling signals, because this process must not end before its child.</param>
internal sealed class ChildProcess(string[] line, CommandContext context)
{
    public const string TokenVariable = "CASPAXOS_FENCING_TOKEN";

    /// <summary>While its heartbeats succeed, a lock is held for at least this share of its duration.</summary>
    private const double ShareLeft = 0.65;

    private static readonly TimeSpan GraceMax = TimeSpan.FromSeconds(5);

    private bool _wasInterrupted;

    /// <summary>The words that start this program again.</summary>
    public static string[] OwnProgram => Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
        ? [Environment.ProcessPath!, typeof(Keeper).Assembly.Location]
        : [Environment.ProcessPath!];

    /// <param name="handle">The lock.</param>
    /// <param name="duration">The duration of its session.</param>
    /// <returns>The exit code of the command.</returns>
    public async Task<int> RunAsync(LockHandle handle, TimeSpan duration)
    {
        // The time between SIGTERM and SIGKILL after a loss. It ends before others take over.
        var grace = duration / 10 < GraceMax ? duration / 10 : GraceMax;
        var token = handle.IsExclusive ? $"{handle.Token}" : null;
        var (end, number) = await (OperatingSystem.IsLinux()
            ? KeepAsync(handle, token, duration, grace)
            : RunPortablyAsync(handle, token, duration, grace));
        _wasInterrupted = end == CommandEnd.Interrupted;
        if (end == CommandEnd.LeftOthers)
        {
            context.Printer.Note($"'{line[0]}' left processes behind. They were ended, because the lock is released.");
        }

        return end switch
        {
            CommandEnd.NotStarted => throw new CommandFailedException(
                // ENOENT. Windows has a second number for a missing folder.
                number == 2 || (number == 3 && OperatingSystem.IsWindows())
                    ? ExitCodes.NotStarted
                    : ExitCodes.NotExecutable,
                $"'{line[0]}' cannot be started: {Marshal.GetPInvokeErrorMessage(number).TrimEnd('.')}."),
            CommandEnd.Expired when handle.IsHeld => throw new CommandFailedException(
                ExitCodes.LockLost, $"'{line[0]}' was ended, because this process was paused, and its lock ran out."),
            CommandEnd.Expired => ExitCodes.LockLost,
            _ => number,
        };
    }

    /// <summary>
    /// If Ctrl-C has ended the command, ends this process in the same way. A shell takes an exit code as a sign that
    /// the signal was handled, and would go on with its script.
    /// </summary>
    public async Task PassInterruptOnAsync()
    {
        if (_wasInterrupted && Linux.Kill(Environment.ProcessId, Linux.SigInt) == 0)
        {
            await Task.Delay(TimeSpan.FromSeconds(5));
        }
    }

    private async Task<(CommandEnd, int)> KeepAsync(LockHandle handle, string? token, TimeSpan duration, TimeSpan grace)
    {
        var (orders, reports) = (Linux.Pipe(), Linux.Pipe());
        Confirm();
        using var signals = TakeSignals(Linux.FindForeignSignals(), signal => Linux.Send(orders.Writer, -signal));
        var keeper = StartKeeper(orders.Reader, reports.Writer, token, grace);
        var report = Task.Factory.StartNew(
            () => Linux.Receive(reports.Reader, 2), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        while (!report.IsCompleted)
        {
            var lost = handle.Lost.IsCancellationRequested ? default : handle.Lost;
            Confirm();
            await ((Task)report).WaitAsync(duration / 20, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (await report is not [var end, var number])
        {
            Descendants.End(grace);
            throw Unwatched();
        }

        Linux.Reap(keeper, waits: true);
        return ((CommandEnd)end, (int)number);

        void Confirm() => Linux.Send(orders.Writer, FindDeadline(handle, duration));
    }

    /// <returns>The tick count until which the command may run; 0 if the lock is lost.</returns>
    private static long FindDeadline(LockHandle handle, TimeSpan duration)
    {
        var deadline = Environment.TickCount64 + (long)(ShareLeft * duration.TotalMilliseconds);
        return handle.IsHeld && !handle.Lost.IsCancellationRequested ? deadline : 0;
    }

    private CommandFailedException Unwatched() =>
        new(ExitCodes.Failed, $"'{line[0]}' was ended, because the process that watches over it has died.");

    private int StartKeeper(int orders, int reports, string? token, TimeSpan grace)
    {
        var name = Encoding.UTF8.GetBytes($"{TokenVariable}=");
        var environment = Linux.ReadEnvironment().FindAll(variable => !variable.AsSpan().StartsWith(name));
        environment.AddRange(token is null ? [] : [Encoding.UTF8.GetBytes($"{TokenVariable}={token}")]);
        Linux.AdoptOrphans(); // In case the keeper is killed.
        Array.ForEach([orders, reports], static end => Linux.SetInherited(end, true));
        var keeper = Linux.Spawn(
            [.. OwnProgram, Keeper.Flag, $"{orders}", $"{reports}", $"{(int)grace.TotalMilliseconds}", .. line],
            environment,
            isShielded: true);
        Array.ForEach([orders, reports], static end => _ = Linux.Close(end));
        return keeper;
    }

    private async Task<(CommandEnd, int)> RunPortablyAsync(
        LockHandle handle, string? token, TimeSpan duration, TimeSpan grace)
    {
        var command = new WatchedCommand(line, token, grace);
        using var signals = TakeSignals([1, Linux.SigInt, 3, Linux.SigTerm], command.Pass);
        return await command.RunAsync(() => FindDeadline(handle, duration), duration / 20, handle.Lost)
            ?? throw Unwatched();
    }

    private Signals TakeSignals(int[] numbers, Action<int> pass)
    {
        var signals = new Signals(numbers, pass);
        context.Interruption.StopListening();
        context.Token.ThrowIfCancellationRequested();
        return signals;
    }

    /// <summary>Handles signals until it is disposed.</summary>
    private sealed class Signals(int[] numbers, Action<int> pass) : IDisposable
    {
        private readonly PosixSignalRegistration[] _registrations = Array.ConvertAll(
            numbers,
            number => PosixSignalRegistration.Create(NameOf(number), received =>
            {
                received.Cancel = true;
                pass(number);
            }));

        public void Dispose() => Array.ForEach(_registrations, static registration => registration.Dispose());

        /// <summary>Windows takes only the names.</summary>
        private static PosixSignal NameOf(int number) => number switch
        {
            1 => PosixSignal.SIGHUP,
            Linux.SigInt => PosixSignal.SIGINT,
            3 => PosixSignal.SIGQUIT,
            Linux.SigTerm => PosixSignal.SIGTERM,
            _ => (PosixSignal)number,
        };
    }
}
