using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Slots;

/// <summary>
/// A store that can be used again after its server was promoted or restored. Its probe reports
/// <see cref="SlotFacts.Opening"/>. It makes no decisions: see <see cref="Membership.Refill"/>.
/// </summary>
internal interface IRefillableStore : ISlotStore
{
    /// <summary>Ends the message of a refill that has failed after its first step.</summary>
    const string AlreadySetAside =
        "The members are unchanged, but the former tables of the replica are already set aside in its database. A " +
        "repeated refill continues from there.";

    /// <summary>Sets the data of an acceptor aside, and writes the identity of a new, empty one. Atomic.</summary>
    /// <exception cref="AcceptorUnavailableException">It may not have been done.</exception>
    /// <exception cref="ClusterException">The store no longer holds <paramref name="former"/>.</exception>
    Task RefillAsync(Guid former, StoredIdentity identity, CancellationToken cancellationToken);

    /// <summary>Deletes what was set aside for acceptors of a cluster that its configuration does not list.</summary>
    /// <exception cref="AcceptorUnavailableException">It may not have been done.</exception>
    /// <exception cref="ClusterException">The data cannot be deleted without harm to others.</exception>
    Task DropFormerAsync(Configuration current, CancellationToken cancellationToken);

    /// <summary>Lets the acceptor treat the promotion of its server like a restart.</summary>
    /// <exception cref="AcceptorUnavailableException">It may not have been done.</exception>
    /// <exception cref="ClusterException">The store no longer holds this acceptor.</exception>
    Task ConfirmPromotionAsync(Guid incarnation, CancellationToken cancellationToken);
}
