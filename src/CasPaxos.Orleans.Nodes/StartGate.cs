using CasPaxos.Grpc;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Delays the start of a silo until its own store, if it has one, can be opened and belongs to it, and a quorum of the
/// slots can be used. The wait has no time limit. Otherwise, nodes that start at different times could each give up
/// before they find a quorum.
/// </summary>
internal sealed partial class StartGate(CasPaxosClusterOptions cluster, IServiceProvider services, ILogger logger)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(10);

    private string Address => NodeAddress.Of(new Uri(cluster.Node!));

    private string HowToReplace =>
        $"To do so, stop this silo, move the files in {cluster.DataDirectory} to another place, and start it again. " +
        $"Then run 'caspaxos cluster replace --slot N --with {Address}'. 'caspaxos cluster show' names the slot.";

    private string HowToSalvage =>
        "If no majority of the slots is intact, keep the files, and save their registers with 'caspaxos salvage " +
        $"FILE --from {cluster.DataDirectory}'.";

    /// <summary>Waits. Logs the reason when it changes, and otherwise every 10 s.</summary>
    /// <exception cref="SlotStoreException">
    /// Waiting does not help: the setup is unsafe, or the only store is damaged.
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
        var registers = services.GetRequiredService<IOptions<CasPaxosOptions>>().Value;
        var own = cluster.SlotIn(registers) is { } slot
            ? await new SqliteSlotStore(cluster.Store, slot).ProbeAsync(cancellationToken)
            : null;
        if (own is { Identity: null })
        {
            return ExplainClosed(own, isAlone: registers.Slots.Count == 1);
        }

        try
        {
            // Open the slots with the options of the membership, which will do the same after this wait.
            var membership = services.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value;
            using var opened = await membership.OpenAsync(services, cancellationToken);
            string?[] found = [.. opened.Open(opened.Configuration).Select(one => one?.Address)];
            var problem = own?.Identity is { } identity
                ? OwnStore.FindProblem(identity, Address, opened.Configuration, found, registers.Slots.Count)
                : null;
            return problem is null
                ? null
                : $"{own!.Place} is not the store of this node: {problem} Put the right store back, if it still " +
                    $"exists. Otherwise replace the slot. {HowToReplace}";
        }
        catch (ClusterException refused)
        {
            return refused.MayPass ? refused.Message : throw SlotStoreException.From(refused);
        }
    }

    /// <summary>
    /// Says what to do about an own store that cannot be opened. The node keeps running if there are others, so that
    /// their status shows the reason.
    /// </summary>
    /// <exception cref="SlotStoreException">Waiting does not help.</exception>
    private string ExplainClosed(SlotFacts own, bool isAlone) => own switch
    {
        { Problem: null } =>
            $"{own.Place} holds no acceptor. If the cluster is new, initialise it once, while all nodes run. " +
            "Otherwise make this store a member: 'caspaxos cluster replace' puts it in the place of a lost one, and " +
            "'caspaxos cluster add' adds it. Do not use a backup, because it lacks the latest promises.",
        { ProblemMayPass: false } => throw new SlotStoreException(own.Problem),
        { IsDamaged: true } when isAlone => throw new SlotStoreException($"{own.Problem} {HowToSalvage}"),
        { IsDamaged: true } => $"{own.Problem} {HowToReplace} {HowToSalvage}",
        _ => own.Problem,
    };

    [LoggerMessage(2031, LogLevel.Warning, "This silo waits before it joins the cluster. {Reason}")]
    private partial void LogWaits(string reason);
}
