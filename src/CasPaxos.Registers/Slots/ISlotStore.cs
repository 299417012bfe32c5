using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Slots;

/// <summary>
/// The store of one slot, as used to initialise and open a cluster. The slots may have different kinds of stores.
/// </summary>
internal interface ISlotStore
{
    /// <summary>How the address of a slot in grain storage begins. Such a slot cannot list its registers.</summary>
    const string GrainStorage = "grain storage ";

    /// <summary>What to do if too many slots are in grain storage. Clients may see this text.</summary>
    const string NoListing =
        "Most replicas are in grain storage, which cannot list its registers. Move them to databases or nodes, as " +
        "docs/runbooks/leave-grain-storage.md shows.";

    /// <summary>
    /// Where others find the store: see <see cref="Member.Address"/>. Without secrets, because the configuration of the
    /// cluster contains it.
    /// </summary>
    string Address { get; }

    /// <summary>
    /// The incarnation that the operator chose, by which the slot is found. Null if the init draws a random one, which
    /// only the store knows afterwards.
    /// </summary>
    Guid? Incarnation { get; }

    /// <summary>Examines the store. Problems are returned as facts, and not thrown.</summary>
    Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken);

    /// <summary>Writes an identity into an empty store. Of two concurrent calls, one fails.</summary>
    /// <exception cref="AcceptorUnavailableException">The identity may not have been written.</exception>
    /// <exception cref="ClusterException">The store cannot hold a slot.</exception>
    Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken);

    /// <summary>
    /// Marks the identity as complete, if the store still has the configuration that was written. Has no effect if it
    /// is complete already.
    /// </summary>
    /// <exception cref="AcceptorUnavailableException">The identity may still be incomplete.</exception>
    /// <exception cref="ClusterException">The store now holds something else.</exception>
    Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken);

    /// <summary>
    /// Prepares to use the slot, whether or not it answers now. The store is verified before its first answer (rule 5).
    /// </summary>
    /// <param name="configuration">The configuration that lists the store.</param>
    /// <param name="slot">The slot that the store has there.</param>
    /// <param name="servers">Shared by all slots of the cluster.</param>
    OpenedSlot Open(Configuration configuration, int slot, SlotServers servers);
}

/// <summary>A slot of an opened cluster.</summary>
/// <param name="Acceptor">The acceptor of the slot. The code that opened it disposes it, if it is disposable.</param>
/// <param name="Incarnation">The incarnation that the store must have.</param>
/// <param name="CanList">False if the store can find registers only by their keys.</param>
/// <param name="StatusAsync">Asks the slot for its status.</param>
internal sealed record OpenedSlot(
    IAcceptor Acceptor, Guid Incarnation, bool CanList, Func<CancellationToken, Task<SlotStatus>> StatusAsync)
{
    /// <summary>See <see cref="ISlotStore.Address"/>; null if the store cannot be reached from this process.</summary>
    public string? Address { get; init; }

    /// <summary>How this process reaches the store; null if it cannot.</summary>
    public ISlotStore? Store { get; init; }

    /// <summary>True if batches that reach the store at the same time share a commit.</summary>
    public bool HasGroupCommit { get; init; }

    /// <summary>Says whether the store is a database on another machine, to which TLS is not demanded.</summary>
    public Func<bool> LacksTls { get; init; } = static () => false;
}

/// <summary>
/// A cluster cannot be initialised or opened. Public methods translate this into their own exceptions.
/// </summary>
/// <param name="message">Human-readable, without secrets.</param>
/// <param name="mayPass">True if waiting may help, for example if a store is down.</param>
/// <param name="innerException">The cause.</param>
internal sealed class ClusterException(string message, bool mayPass = false, Exception? innerException = null)
    : Exception(message, innerException)
{
    public bool MayPass => mayPass;

    /// <summary>True if an init has changed nothing, because a slot does not answer yet.</summary>
    public bool AwaitsSlot { get; init; }

    /// <summary>True if slots with weights are down, so that even most of the slots may be no quorum.</summary>
    public bool LacksVotes { get; init; }

    /// <summary>What was found, if the members are known and too few of them can be used; otherwise null.</summary>
    public FoundMembers? TooFew { get; init; }
}

/// <summary>The newest configuration, and the facts about the stores of its members, by slot.</summary>
internal sealed record FoundMembers(Configuration Configuration, IReadOnlyDictionary<int, SlotFacts> Facts);
