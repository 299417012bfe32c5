using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Delays the end of a node while other silos are leaving the cluster. Each of them stores the last states of its
/// grains and updates the membership, which needs a quorum of the nodes. If all nodes stop at the same time and each of
/// them ended at once, the last ones would find no quorum.
/// </summary>
/// <param name="membership">The membership. This silo has left it.</param>
/// <param name="haveQuorum">True if a quorum is left when only these silos run.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Gets a warning if the end of this node takes the quorum from other silos.</param>
internal sealed partial class StopGate(
    IMembershipTable membership, Func<IReadOnlyList<SiloAddress>, bool> haveQuorum, TimeProvider time, ILogger logger)
{
    /// <summary>
    /// The wait while other silos are active. They may be about to stop too, but may not show it in the membership yet:
    /// if several silos change the membership at the same time, Orleans waits for seconds before it tries again.
    /// </summary>
    internal static readonly TimeSpan StayForOthers = TimeSpan.FromSeconds(5);

    /// <summary>The wait while active silos have no quorum without this node.</summary>
    internal static readonly TimeSpan StayForQuorum = TimeSpan.FromSeconds(20);

    /// <summary>
    /// The wait for leaving silos if the host sets no shorter limit. One of them may have been killed meanwhile.
    /// </summary>
    private static readonly TimeSpan StayMax = TimeSpan.FromMinutes(10);

    /// <summary>The time for the other nodes to see the same membership, while it still has a quorum.</summary>
    private static readonly TimeSpan StayForNodes = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(200);

    /// <summary>Waits until no other silo needs this node.</summary>
    /// <param name="hostLimit">
    /// Ends the wait after <see cref="StayForQuorum"/>, and not at once. The other silos are late too. Orleans updates
    /// the membership whatever the limit is, and without a quorum it would try for minutes.
    /// </param>
    /// <returns>True if other silos are known to run on.</returns>
    public async Task<bool> WaitAsync(CancellationToken hostLimit)
    {
        using var limit = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        using var late = hostLimit.Register(() => limit.CancelAfter(StayForQuorum));
        var cancellationToken = limit.Token;
        var (began, answeredAt) = (time.GetTimestamp(), time.GetTimestamp());
        var others = new Others(Running: [], AreLeaving: true);
        try
        {
            while (true)
            {
                // A failed read is no reason to leave at once: the stores are busiest when all grains write their last
                // states. But if there is no quorum any more, this node cannot help the others.
                if (await ReadAsync(cancellationToken) is { } read)
                {
                    (others, answeredAt) = (read, time.GetTimestamp());
                }

                if (time.GetElapsedTime(began) >= StayFor(others) || time.GetElapsedTime(answeredAt) >= StayForQuorum)
                {
                    break;
                }

                await Task.Delay(LookAgain, time, cancellationToken);
            }

            await Task.Delay(StayForNodes, time, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The time is over.
        }

        if (others.Running.Count > 0 && !haveQuorum(others.Running))
        {
            LogQuorumLost(others.Running.Count);
        }

        return others.Running.Count > 0;
    }

    private TimeSpan StayFor(Others others) =>
        others.AreLeaving ? StayMax
        : others.Running.Count == 0 ? TimeSpan.Zero
        : haveQuorum(others.Running) ? StayForOthers
        : StayForQuorum;

    private async Task<Others?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            var silos = (await membership.ReadAllAsync(cancellationToken)).Members.Select(static row => row.Item1)
                .Where(static silo => silo.Status != SiloStatus.Dead).ToList();
            return new Others(
                silos.ConvertAll(static silo => silo.SiloAddress),
                silos.Exists(static silo => silo.Status.IsTerminating()));
        }
        catch (Exception failure) when (failure is not OperationCanceledException) // Any provider may have it.
        {
            return null;
        }
    }

    /// <summary>The silos that are not dead, and whether some of them are leaving.</summary>
    private sealed record Others(List<SiloAddress> Running, bool AreLeaving);

    [LoggerMessage(
        2034,
        LogLevel.Warning,
        "This node stops, and leaves {Silos} running silos without a quorum. They can store nothing until a node " +
        "returns, not even when they stop. To stop a whole cluster, stop all silos at the same time, with a " +
        "shutdown timeout in which all grains can end.")]
    private partial void LogQuorumLost(int silos);
}
