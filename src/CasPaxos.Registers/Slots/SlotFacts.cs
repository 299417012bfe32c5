using System.Text.RegularExpressions;

namespace CasPaxos.Registers.Slots;

/// <summary>The facts about the store of one slot, before any decision.</summary>
/// <param name="Slot">
/// The slot of the store; its index in the caller's list until the configuration of the cluster is known.
/// </param>
/// <param name="Place">The slot and its address, for messages. Begins with "Replica" and the number.</param>
internal sealed partial record SlotFacts(int Slot, string Place)
{
    /// <summary>The incarnation by which the slot was looked up; null if only the store knows it.</summary>
    public Guid? Incarnation { get; init; }

    /// <summary>
    /// A sentence that names the place and says why the store cannot be reached or must not be used; null if there is
    /// no problem.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// False if the store can never be used as it is. A silo then does not start, because a quorum of the other slots
    /// would otherwise hide a mistake in the setup of the cluster. But see <see cref="IsFromOtherNode"/> and
    /// <see cref="ServerProblem"/>.
    /// </summary>
    public bool ProblemMayPass { get; init; } = true;

    /// <summary>
    /// True if another node has reported these facts. That node refuses its store and tells its operator, so the
    /// problem keeps nobody else from starting.
    /// </summary>
    public bool IsFromOtherNode { get; init; }

    /// <summary>
    /// Why no replica may write to the database's server now, such as an unsafe setting; null if one may. It can begin
    /// at any time, so it counts as the failure of one replica.
    /// </summary>
    public string? ServerProblem { get; init; }

    /// <inheritdoc cref="SlotStatus.Caveat"/>
    public string? Caveat { get; init; }

    /// <summary>True if the store answers, but refuses this process. Only an operator can help.</summary>
    public bool IsRefusing { get; init; }

    /// <summary>True if the store is a file of this process, and is too damaged to be opened.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>Identifies the server, for all kinds of stores; null if it is unknown.</summary>
    public string? Server { get; init; }

    /// <summary>
    /// Identifies a store that can hold only one slot, among the stores of its <see cref="Server"/>. Null for a store
    /// that can hold several.
    /// </summary>
    public string? Store { get; init; }

    /// <summary>The identity that the store contains; null if it holds no acceptor.</summary>
    public StoredIdentity? Identity { get; init; }

    /// <summary>The marks of the store, and whether it is an old copy; null if the probe does not read them.</summary>
    public StoreOpening? Opening { get; init; }

    /// <summary>True if the store may have lost commits, so that it needs a rejoin or a refill.</summary>
    public bool IsSpent => Identity?.Displaced is not null || Opening is { PutBack: not null } or { IsUnproved: true };

    /// <summary>The zone in the settings of a node; null for none.</summary>
    public string? Zone { get; init; }

    /// <summary>The nodes in the settings of a node whose store is empty; null if they are unknown.</summary>
    public IReadOnlyList<string>? ListedNodes { get; init; }

    /// <summary>True if the node's silo is active; null if it has no silo. Commands of 0.8 need it.</summary>
    public bool? SilosKnowWeights { get; init; }

    /// <summary>True for the store of this process if it is in the options although it may be no member.</summary>
    public bool MayBeSpare { get; init; }

    /// <summary>Null unless the store is of a node that lets a cluster fill it without an operator.</summary>
    public StoreOffer? Offer { get; init; }

    /// <summary>How to clear a slot that an interrupted init has left incomplete.</summary>
    public string HowToClear { get; init; } = "";

    /// <summary>Returns the same facts with the slot that the store has in the configuration.</summary>
    public SlotFacts In(int slot) => Named($"Replica {slot}") with { Slot = slot };

    /// <summary>Returns the same facts with another name in the messages, in place of the slot.</summary>
    public SlotFacts Named(string name) => this with
    {
        Place = Rename(Place, name),
        Problem = Problem is null ? null : Rename(Problem, name),
    };

    /// <summary>Puts a name in place of the replica with which a store begins its message.</summary>
    /// <remarks>A store that was found by its address does not know the number of its replica.</remarks>
    public static string Rename(string text, string name) => LeadingReplica().Replace(text, _ => name);

    /// <summary>True if both facts describe one store, which was reached in two ways.</summary>
    /// <remarks>Different incarnations prove different stores, even if server and path are the same.</remarks>
    public bool IsSameStoreAs(SlotFacts other) =>
        Store is not null && Store == other.Store && Server == other.Server
        && (Identity is null || other.Identity is null || Identity.Incarnation == other.Identity.Incarnation);

    /// <summary>Returns why the store is not a certain member of a cluster; null if it is.</summary>
    public string? FindProblem(Guid clusterId, Guid incarnation) => Problem is not null
        ? Problem
        : StoredIdentity.FindProblem(Identity, clusterId, incarnation) is { } reason
            ? $"{Place} does not serve: {reason}"
            : null;

    [GeneratedRegex(@"\AReplica [0-9]+(?= )")]
    private static partial Regex LeadingReplica();
}

/// <summary>
/// The identity of an acceptor, which is written into its store (rule 5), and the configuration that it knows.
/// </summary>
internal sealed record StoredIdentity
{
    /// <summary>What to do with a store that may have lost promises.</summary>
    public const string Remedy =
        "It may have lost promises. Replace the replica by a new member with an empty store. Never restore an old " +
        "store. A cluster of nodes that heals itself replaces the replica without a command.";

    /// <summary>
    /// Why this version cannot read the identity, for example because of another format; null if it can.
    /// </summary>
    public string? Unreadable { get; init; }

    /// <summary>
    /// False until every slot of the initialisation of the cluster has its identity. No slot may serve before that.
    /// </summary>
    public bool Complete { get; init; }

    public Guid ClusterId { get; init; }

    public Guid Incarnation { get; init; }

    /// <summary>
    /// The newest configuration that the store has adopted. Null for a store that is to join a cluster, and waits for a
    /// configuration that lists it.
    /// </summary>
    public Configuration? Configuration { get; init; }

    /// <summary>What has changed since the identity was written, for example the server; null if nothing has.</summary>
    public string? Displaced { get; init; }

    /// <summary>True if the server is a promoted standby of the one that the identity was written on.</summary>
    public bool IsPromoted { get; init; }

    /// <summary>How to use the server again, if it is an <see cref="IRefillableStore"/> and displaced.</summary>
    public string? HowToRefill { get; init; }

    /// <summary>The identity that the initialisation of a cluster writes. It is not complete yet.</summary>
    public static StoredIdentity OfFirst(Configuration configuration, int slot) => new()
    {
        ClusterId = configuration.ClusterId,
        Incarnation = configuration.Incarnations[slot],
        Configuration = configuration,
    };

    /// <summary>The identity of a store that is to join a cluster.</summary>
    public static StoredIdentity OfNew(Guid clusterId, Guid incarnation) =>
        new() { Complete = true, ClusterId = clusterId, Incarnation = incarnation };

    /// <summary>True if the store holds the same configuration, with the same content.</summary>
    public bool AgreesWith(Configuration configuration) =>
        Unreadable is null && Configuration?.IsSameAs(configuration) == true;

    /// <summary>Returns why a store is not the expected acceptor; null if it is.</summary>
    public static string? FindProblem(StoredIdentity? identity, Guid clusterId, Guid incarnation) =>
        identity switch
        {
            null =>
                $"it holds no acceptor of incarnation {incarnation}: it was wiped, or never initialised. {Remedy}",
            { Unreadable: { } reason } => reason,
            { Complete: false } =>
                "its initialisation was interrupted, or is still under way. If no init is running, run it again " +
                "with the option Resume.",
            _ when identity.ClusterId != clusterId =>
                $"it belongs to cluster {identity.ClusterId}, not {clusterId}. Put the store of this replica back, " +
                "or replace the replica by a new member with an empty store.",
            { Configuration: { } known } when known.FindSlot(incarnation) is { } meant
                && known.FindSlot(identity.Incarnation) is { } held && held != meant =>
                $"it is replica {held}, not replica {meant}. " + (known.Halves[^1].Slots.Contains(meant)
                    ? $"Put the store of replica {meant} back in its place."
                    : "A change of the members is replacing that replica, and this ends with the change."),
            _ when identity.Incarnation != incarnation =>
                $"it is incarnation {identity.Incarnation}, not {incarnation}. {Remedy}",
            { Displaced: { } what } =>
                $"its {what} has changed since it was initialised: it is a copy, or was restored or promoted. " +
                (identity.HowToRefill is { } how ? $"It may have lost promises. {how}" : Remedy),
            _ => null,
        };
}
