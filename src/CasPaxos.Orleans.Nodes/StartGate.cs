using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Delays the start of a silo until its own slot, if it has one, is initialised, and a quorum of the slots can be used.
/// The wait has no time limit. Otherwise, nodes that start at different times could each give up before they find a
/// quorum.
/// </summary>
internal sealed partial class StartGate(CasPaxosClusterOptions cluster, IServiceProvider services, ILogger logger)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(10);

    /// <summary>Waits. Logs the reason when it changes, and otherwise every 10 s.</summary>
    /// <exception cref="SlotStoreException">
    /// Waiting does not help: a store cannot be used, or belongs to another slot.
    /// </exception>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        var (last, loggedAt) = ("", 0L);
        while (await FindReasonAsync(cancellationToken) is { } reason)
        {
            var now = TimeProvider.System.GetTimestamp();
            if (reason != last || TimeProvider.System.GetElapsedTime(loggedAt, now) >= RepeatAfter)
            {
                LogWaits(reason);
                (last, loggedAt) = (reason, now);
            }

            await Task.Delay(RetryAfter, cancellationToken);
        }
    }

    private async Task<string?> FindReasonAsync(CancellationToken cancellationToken)
    {
        if (cluster.SlotIn(services.GetRequiredService<IOptions<CasPaxosOptions>>().Value) is { } slot)
        {
            var own = await new SqliteSlotStore(cluster.Store, slot).ProbeAsync(cancellationToken);
            if (own is { Problem: null, Identity: null })
            {
                return $"{own.Place} holds no acceptor. If the cluster is new, initialise it once, while all nodes " +
                    "run. Otherwise make this store a member: 'caspaxos cluster replace' puts it in the place of a " +
                    "lost one, and 'caspaxos cluster add' adds it. Do not use a backup, because it lacks the latest " +
                    "promises.";
            }
        }

        try
        {
            // Open the slots with the options of the membership, which will do the same after this wait.
            var membership = services.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value;
            using var opened = await membership.OpenAsync(services, cancellationToken);
            return null;
        }
        catch (ClusterException refused)
        {
            return refused.MayPass ? refused.Message : throw SlotStoreException.From(refused);
        }
    }

    [LoggerMessage(2031, LogLevel.Warning, "This silo waits before it joins the cluster. {Reason}")]
    private partial void LogWaits(string reason);
}
