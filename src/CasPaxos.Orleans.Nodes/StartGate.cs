using CasPaxos.Grpc;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;

namespace CasPaxos.Orleans;

/// <summary>Lets a silo open the slots only if its own store, if it has one, can be opened and belongs to it.</summary>
internal sealed class StartGate(CasPaxosClusterOptions cluster, CasPaxosOptions registers, NodeOffer offer)
{
    private const string CheckMount = "If this node has had data, check first that its volume is mounted.";

    private string Address => NodeAddress.Of(new Uri(cluster.Node!));

    private string HowToReplace =>
        $"To do so, stop this silo, move the files in {cluster.DataDirectory} to another place, and start it again. " +
        $"Then run 'caspaxos cluster replace --replica {Address} --with {Address}'.";

    private string HowToSalvage =>
        "If no majority of the replicas is intact, keep the files, and save their registers with 'caspaxos salvage " +
        $"FILE --from {cluster.DataDirectory}'.";

    /// <summary>Makes one attempt.</summary>
    /// <exception cref="ClusterException">The slots cannot be used now.</exception>
    /// <exception cref="SlotStoreException">
    /// Waiting does not help: the setup is unsafe, or the only store is damaged.
    /// </exception>
    public async Task<OpenedCluster> OpenAsync(Func<Task<OpenedCluster>> openAsync, CancellationToken cancellationToken)
    {
        var own = cluster.SlotIn(registers) is { } slot
            ? await new SqliteSlotStore(cluster.Store, slot).ProbeAsync(cancellationToken)
            : null;
        if (own is { Identity: null })
        {
            return (own.Problem is null ? await OpenAsSpareAsync(openAsync, cancellationToken) : null)
                ?? throw new ClusterException(ExplainClosed(own, isAlone: registers.Slots.Count == 1), mayPass: true);
        }

        var opened = await openAsync();
        string?[] found = [.. opened.Open(opened.Configuration).Select(one => one?.Address)];
        if (own?.Identity is { } identity
            && OwnStore.FindProblem(identity, Address, opened.Configuration, found, registers.Slots.Count) is { } wrong)
        {
            opened.Dispose();
            throw new ClusterException(
                $"{own.Place} is not the store of this node: {wrong} Put the right store back, if it still exists. " +
                $"Otherwise replace the replica. {HowToReplace}",
                mayPass: true);
        }

        offer.Make(opened);
        return WithoutOwnWarning(opened);
    }

    /// <summary>Offers the empty store. A spare then starts, and any other node waits until it is filled.</summary>
    private async Task<OpenedCluster?> OpenAsSpareAsync(Func<Task<OpenedCluster>> openAsync, CancellationToken stop)
    {
        var opened = await offer.LookAsync(openAsync, stop);
        if (opened is not null && cluster.CanBeSpare && offer.IsMade
            && opened.Configuration.Members.All(member => member.Address != Address))
        {
            return WithoutOwnWarning(opened);
        }

        opened?.Dispose();
        return null;
    }

    /// <summary>A spare is in its own options, and is no member.</summary>
    private OpenedCluster WithoutOwnWarning(OpenedCluster opened) => !cluster.CanBeSpare ? opened : opened with
    {
        Warnings = opened.Warnings.RemoveAll(warning => warning.StartsWith($"{Address} ", StringComparison.Ordinal)),
    };

    /// <summary>
    /// Says what to do about an own store that cannot be opened. The node keeps running if there are others, so that
    /// their status shows the reason.
    /// </summary>
    /// <exception cref="SlotStoreException">Waiting does not help.</exception>
    private string ExplainClosed(SlotFacts own, bool isAlone) => own switch
    {
        { Problem: null } when offer.MissingVolume is { } missing => $"{own.Place} holds no acceptor. {missing}",
        { Problem: null } when offer.IsMade =>
            $"{own.Place} holds no acceptor. {CheckMount} " +
            "If this is the address of a member and self-healing is on, the cluster " +
            "fills the store by itself; 'caspaxos cluster auto' shows this. Otherwise 'caspaxos cluster replace' " +
            "puts it in the place of a lost one, 'caspaxos cluster add' adds it, and the setting CanBeSpare makes " +
            "it a spare. Do not put old files back: they lack the latest promises.",
        { Problem: null } when offer.Problem is { } problem => $"{own.Place} holds no acceptor. {problem}",
        { Problem: null } when cluster.IsUnlisted =>
            $"{own.Place} holds no acceptor. This node can be a spare, and waits until it finds a cluster with a " +
            $"quorum through its Nodes. If this lasts, start the members, and check Nodes and the secret. {CheckMount}",
        { Problem: null } =>
            $"{own.Place} holds no acceptor. {CheckMount} " +
            "If the cluster is new, initialise it once, while all nodes run. " +
            "To fill a new cluster from a backup, use 'caspaxos restore --init' instead. " +
            "If an init on this machine has logged event 2660 for this node, stop this silo and move the files that " +
            "it names here. Otherwise make this store a member: 'caspaxos cluster replace' puts it in the place of a " +
            "lost one, and 'caspaxos cluster add' adds it. Do not put old files back: they lack the latest promises.",
        { ProblemMayPass: false } => throw new SlotStoreException(own.Problem),
        { IsDamaged: true } when isAlone => throw new SlotStoreException($"{own.Problem} {HowToSalvage}"),
        { IsDamaged: true } => $"{own.Problem} {HowToReplace} {HowToSalvage}",
        _ => own.Problem,
    };
}
