using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Decides whether a store may be emptied for a refill, which is the replacement of a slot by a new member in the same
/// store (rule M11). No I/O.
/// </summary>
internal static class Refill
{
    /// <summary>Finds the acceptor in a store that has no further use for the cluster.</summary>
    /// <param name="store">The store.</param>
    /// <param name="facts">Its facts, with the slot that is to be replaced.</param>
    /// <param name="current">What the configuration register holds. No change is under way.</param>
    /// <returns>Its incarnation; null if nothing may be set aside.</returns>
    /// <exception cref="ClusterException">The store cannot be refilled, or holds a member that is needed.</exception>
    public static Guid? FindSpent(ISlotStore store, SlotFacts facts, Configuration current)
    {
        if (store is not IRefillableStore)
        {
            throw new ClusterException(
                $"{store.Address} is a kind of store that cannot be refilled. Use 'caspaxos cluster replace'.");
        }

        if (facts.ServerProblem is { } problem)
        {
            throw new ClusterException($"{facts.Place}: {problem}");
        }

        // A standby may lag so far that it has not seen the end of the init.
        if (facts.Identity is not ({ Unreadable: null } and ({ Complete: true } or { Displaced: not null }) and var own)
            || own.ClusterId != current.ClusterId)
        {
            return null;
        }

        if (current.FindSlot(own.Incarnation) is not { } held)
        {
            // An earlier refill was aborted, or its store was displaced before it joined.
            var hasLeft = own.Configuration?.Epoch <= current.Epoch;
            var isInPlace = current.Members.ElementAtOrDefault(facts.Slot).Address == store.Address;
            return isInPlace && (hasLeft || (facts.IsSpent && own.Configuration is null)) ? own.Incarnation : null;
        }

        if (held != facts.Slot)
        {
            throw new ClusterException($"{store.Address} holds replica {held}, not replica {facts.Slot}.");
        }

        return facts.IsSpent ? own.Incarnation : throw new ClusterException(
            $"Replica {held} was neither promoted nor restored, so it needs no refill. 'caspaxos status' shows " +
            "whether it serves.");
    }
}
