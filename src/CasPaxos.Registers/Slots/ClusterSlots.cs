using System.Collections.Immutable;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Weighing;

namespace CasPaxos.Registers.Slots;

/// <summary>The options of an init.</summary>
/// <param name="PrepareQuorum">How many slots must promise; null for the smallest majority.</param>
/// <param name="AcceptQuorum">How many slots must accept; null for the smallest majority.</param>
/// <param name="Resume">True to finish an interrupted init, with the configuration that it began with.</param>
/// <param name="AllowSharedServer">True to allow several slots on one server, with a warning.</param>
internal sealed record ClusterInit(int? PrepareQuorum, int? AcceptQuorum, bool Resume, bool AllowSharedServer)
{
    /// <summary>The id of the new cluster; null for a random one.</summary>
    public Guid? ClusterId { get; init; }

    /// <summary>How many teams the slots form.</summary>
    public int Teams { get; init; } = 1;

    /// <summary>The votes of each slot; null for one each. The quorums are then majorities of the votes.</summary>
    public IReadOnlyList<int>? Weights { get; init; }

    /// <summary>
    /// True to allow weights that can leave an acknowledged write on one disk or in one zone, and one or two replicas
    /// although their settings list more nodes.
    /// </summary>
    public bool AcceptRisk { get; init; }

    /// <summary>Gets the losses that each team with weights will survive, before anything is written.</summary>
    public Action<Losses>? ShowLosses { get; init; }

    /// <summary>Gives the store of a slot its change log; null to leave the logs off.</summary>
    public Func<ISlotStore, Configuration, int, Task>? OfferChangeLogAsync { get; init; }

    public Remedies Remedies { get; init; } = Remedies.InCode;
}

/// <summary>
/// The operations on all slots of a cluster: it is initialised once, and opened by every process that uses it.
/// </summary>
internal static class ClusterSlots
{
    /// <summary>Makes a cluster from empty slots. This is done explicitly, and only once (rule 18).</summary>
    /// <remarks>
    /// The init has two passes. First, each slot gets its identity, marked as incomplete. Then all marks are removed.
    /// No acceptor serves before its mark is removed. So if a slot is missing while some marks remain, it has never
    /// promised anything.
    /// </remarks>
    /// <exception cref="ArgumentException">A quorum is invalid. Nothing was changed.</exception>
    /// <exception cref="ClusterException">A slot is unsuitable, is not empty, or could not be written.</exception>
    public static async Task<(Configuration Configuration, ImmutableArray<string> Warnings)> InitializeAsync(
        IReadOnlyList<ISlotStore> stores, ClusterInit init, CancellationToken cancellationToken)
    {
        var planned = init.Teams == 1
            ? ClusterDecisions.Plan(stores, init.PrepareQuorum, init.AcceptQuorum, init.ClusterId)
            : ClusterDecisions.PlanTeams(stores, init.Teams, init.ClusterId);
        planned = init.Weights is { } weights ? FirstWeights.Apply(planned, weights) : planned;
        var slots = await ProbeAsync(stores, cancellationToken);
        var warnings = ClusterDecisions.FindSharedServers(planned, slots, init.AllowSharedServer, init.Remedies);
        var configuration = ClusterDecisions.Resume(slots, init.Resume, init.Remedies) ?? planned;
        if (!init.AcceptRisk && slots.All(static slot => slot.Identity is null))
        {
            Redundancy.CheckNoneIsLeftOut(planned, slots);
        }

        CheckWeights(configuration, planned, slots, init);
        foreach (var slot in slots.Where(slot => slot.Identity is null))
        {
            var identity = StoredIdentity.OfFirst(configuration, slot.Slot);
            await StepAsync(() => stores[slot.Slot].CreateAsync(identity, cancellationToken), init, cancellationToken);
        }

        // Before any replica serves, so that no backup uses the tables, and a resumed init does it too.
        foreach (var slot in slots.Where(static slot => slot.Identity?.Complete != true))
        {
            await (init.OfferChangeLogAsync?.Invoke(stores[slot.Slot], configuration, slot.Slot) ?? Task.CompletedTask);
        }

        foreach (var store in stores)
        {
            await StepAsync(() => store.CompleteAsync(configuration, cancellationToken), init, cancellationToken);
        }

        var caveats = from slot in slots where slot.Caveat is not null select $"{slot.Place}: {slot.Caveat}";
        return (configuration, [.. warnings, .. caveats]);
    }

    /// <summary>Finds the newest configuration and prepares to ask every slot.</summary>
    /// <param name="stores">
    /// Stores of the cluster, in any order. They need not be all: the configuration has the addresses of the others.
    /// They are closed with the cluster, and if this fails.
    /// </param>
    /// <param name="find">Finds the others.</param>
    /// <param name="allowSharedServer">Slots on one server are a warning.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <param name="clusterId">The cluster that is meant; null for that of most stores.</param>
    /// <param name="stragglersMax">See <see cref="FoundStores.StragglersMax"/>.</param>
    /// <param name="remedies">Null for those in code.</param>
    /// <exception cref="ClusterException">
    /// See <see cref="ClusterDecisions"/>: no store knows a configuration, too few members can be used, or two slots
    /// share a server.
    /// </exception>
    public static async Task<OpenedCluster> OpenAsync(
        IReadOnlyList<ISlotStore> stores,
        FindSlotStore find,
        bool allowSharedServer,
        CancellationToken cancellationToken,
        Guid? clusterId = null,
        TimeSpan? stragglersMax = null,
        Remedies? remedies = null)
    {
        var found = new FoundStores(stores, find) { StragglersMax = stragglersMax };
        try
        {
            return await FindAsync(found, allowSharedServer, clusterId, remedies, cancellationToken);
        }
        catch
        {
            found.Dispose();
            throw;
        }
    }

    private static void CheckWeights(
        Configuration configuration, Configuration planned, ImmutableArray<SlotFacts> slots, ClusterInit init)
    {
        var halves = configuration.Teams.Select(static team => team.Halves[0]).ToList();
        if (init.Weights is not null && !halves.SequenceEqual(planned.Teams.Select(static team => team.Halves[0])))
        {
            throw new ClusterException(
                $"The interrupted init has the weights {string.Join(' ', halves.Select(WeightText.Of))}. Finish it " +
                "without weights, and change them with 'caspaxos cluster weights'.");
        }

        foreach (var half in halves.Where(half => half.IsWeighted && init.Weights is not null))
        {
            var losses = WeightCheck.LossesOf(half, slots);
            init.ShowLosses?.Invoke(losses);
            WeightCheck.CheckConsent(losses, init.AcceptRisk);
        }
    }

    private static async Task<OpenedCluster> FindAsync(
        FoundStores stores,
        bool allowSharedServer,
        Guid? clusterId,
        Remedies? remedies,
        CancellationToken cancellationToken)
    {
        Configuration configuration;
        Dictionary<int, SlotFacts> members;
        do
        {
            await stores.ProbeAsync(cancellationToken);
            configuration = ClusterDecisions.FindNewest(stores.Facts, clusterId, stores.Listed, remedies);
            members = stores.FindMembers(configuration);
        }
        while (stores.HasNew); // A store that was found by its address may know a newer configuration.

        ClusterDecisions.CheckQuorum(configuration, members);

        // Stores that cannot be used now may be on any server.
        var usable = members.Where(member => ProblemOf(member) is null).Select(member => member.Value).ToList();
        var shared = ClusterDecisions.FindSharedServers(configuration, usable, allowSharedServer, remedies);
        var servers = new SlotServers(allowSharedServer, remedies);
        if (configuration.Map is not null)
        {
            servers.Use(configuration); // Members of different teams may share a server.
        }

        foreach (var slot in usable)
        {
            servers.FindTwin(slot.Slot, slot.Server);
        }

        var opened = new OpenedMembers(stores, servers);
        opened.Open(configuration); // Each slot needs the witnesses of all others.
        return new OpenedCluster(
            opened,
            configuration,
            [.. members.Select(ProblemOf).OfType<string>(), .. shared, .. stores.FindUnused(configuration)])
        {
            IntendedSlots = stores.CountIntended(configuration),
            HasMetOtherCluster = stores.Facts.Any(
                store => store.Identity is { } identity && identity.ClusterId != configuration.ClusterId),
        };

        string? ProblemOf(KeyValuePair<int, SlotFacts> member) =>
            member.Value.FindProblem(configuration.ClusterId, configuration.Incarnations[member.Key]);
    }

    /// <summary>Probes all stores at the same time.</summary>
    internal static async Task<ImmutableArray<SlotFacts>> ProbeAsync(
        IEnumerable<ISlotStore> stores, CancellationToken cancellationToken)
    {
        var slots = await Task.WhenAll(stores.Select(store => store.ProbeAsync(cancellationToken)));
        cancellationToken.ThrowIfCancellationRequested();
        return [.. slots];
    }

    private static async Task StepAsync(Func<Task> step, ClusterInit init, CancellationToken cancellationToken)
    {
        try
        {
            await step();
        }
        catch (AcceptorUnavailableException failure)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new ClusterException(
                $"{failure.Message} The init was interrupted. Run it again{init.Remedies.Resume}.",
                mayPass: true,
                failure);
        }
    }
}
