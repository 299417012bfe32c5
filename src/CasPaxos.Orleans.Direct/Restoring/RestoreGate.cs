using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>Keeps a starting silo waiting while its cluster is restored. A node serves its slot meanwhile.</summary>
internal sealed partial class RestoreGate(RegisterHost host)
{
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LogAgain = TimeSpan.FromSeconds(10);

    private volatile bool _isPassed;
    private volatile bool _isWaiting;

    /// <summary>True while a restore is known to be unfinished.</summary>
    public bool IsWaiting => _isWaiting;

    /// <summary>Waits without a time limit. The slots of the host must be open.</summary>
    public async Task PassAsync(CancellationToken cancellationToken)
    {
        if (_isPassed || !RestoreState.MayBePending(host.View.Configuration))
        {
            _isPassed = true;
            return;
        }

        var registers = host.NewStartClient();
        var (logged, loggedAt) = (default(string), 0L);
        while (await FindReasonAsync(registers, cancellationToken) is { } reason)
        {
            if (reason != logged || registers.Time.GetElapsedTime(loggedAt) >= LogAgain)
            {
                (logged, loggedAt) = (reason, registers.Time.GetTimestamp());
                LogWaits(host.Logger, reason);
            }

            await Task.Delay(LookAgain, registers.Time, cancellationToken);
        }

        if (_isWaiting)
        {
            LogRestored(host.Logger);
        }

        (_isPassed, _isWaiting) = (true, false);
    }

    private async Task<string?> FindReasonAsync(RegisterClient registers, CancellationToken cancellationToken)
    {
        try
        {
            var record = await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(cancellationToken);
            var pending = RestoreState.FindPending(record);
            _isWaiting |= pending is not null;
            return pending is null ? null : $"It waits for the end of a restore. {pending}";
        }
        catch (RegisterException failure)
        {
            return $"It cannot read whether a restore is under way. {failure.Message}";
        }
    }

    [LoggerMessage(2780, LogLevel.Warning, "This silo does not join the cluster yet. {Reason}")]
    private static partial void LogWaits(ILogger logger, string reason);

    [LoggerMessage(2781, LogLevel.Information, "The restore is complete, and this silo starts.")]
    private static partial void LogRestored(ILogger logger);
}
