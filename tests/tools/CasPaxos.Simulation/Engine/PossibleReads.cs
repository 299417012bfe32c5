using CasPaxos.Acceptors;
using CasPaxos.Records;

namespace CasPaxos.Simulation;

/// <summary>
/// What a read would find through each prepare quorum. A real read uses only one of them. If they find different
/// values, each of these must be a possible answer.
/// </summary>
internal static class PossibleReads
{
    private static readonly AcceptorRow Nothing = new(Ballot.Zero, Ballot.Zero, default);

    /// <summary>Returns the different states that reads of a register may find.</summary>
    public static List<Snapshot> Of(World world, int register)
    {
        var configuration = world.Configuration;
        var slots = default(SlotSet);
        var rows = new AcceptorRow[configuration.Incarnations.Length];
        foreach (var slot in configuration.All)
        {
            if (world.FindStore(configuration.Incarnations[slot]) is { IsRefused: false } store
                && store.Stored(register).Row != AcceptorRow.Lost)
            {
                slots = slots.With(slot);
                rows[slot] = store.Stored(register).Row ?? Nothing;
            }
        }

        var found = new List<AcceptorRow>();
        for (var bits = -slots.Bits & slots.Bits; bits != 0; bits = (bits - slots.Bits) & slots.Bits) // Each subset.
        {
            var quorum = new SlotSet(bits);
            if (configuration.IsPrepareQuorum(quorum))
            {
                var highest = Nothing;
                foreach (var slot in quorum)
                {
                    highest = rows[slot].Accepted > highest.Accepted ? rows[slot] : highest;
                }

                found.Add(highest);
            }
        }

        return [.. found.DistinctBy(row => row.Accepted)
            .Select(row => row.Accepted.IsZero ? Snapshot.Absent : RecordCodec.Decode(row.Value).View)
            .DistinctBy(snapshot => snapshot.ETag)];
    }
}
