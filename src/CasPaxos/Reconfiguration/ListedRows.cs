using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Reconfiguration;

/// <summary>A record that a change of the members may copy as it is.</summary>
/// <param name="Row">The record, with its ballot.</param>
/// <param name="Promised">No slot that holds it had promised more. The final floor must cover this ballot.</param>
internal readonly record struct AgreedRow(CopiedRow Row, Ballot Promised)
{
    /// <summary>Returns true if a store with this row has the record, or a later one.</summary>
    public bool IsHeldBy(CopiedRow held) =>
        held.Accepted >= Row.Accepted && new ValueChecksum(held.Key).IsHeadIntact(held.Value.Span, held.Accepted);
}

/// <summary>
/// The rows that slots have listed in a joint epoch. It finds the registers that need no rewrite (rule M17).
/// </summary>
/// <param name="configuration">The joint configuration.</param>
/// <param name="source">The slot that lists whole values. Of the others, the heads are enough.</param>
/// <param name="counterMax">
/// A little ahead of the clock. A higher promise must not become the floor, which all registers share.
/// </param>
internal sealed class ListedRows(Configuration configuration, int source, long counterMax)
{
    private readonly Dictionary<RegisterKey, List<(int Slot, CopiedRow Row, Ballot Promised)>> _rows = [];

    /// <param name="slot">The slot.</param>
    /// <param name="row">One of its rows.</param>
    /// <param name="promised">The promise of that row.</param>
    /// <param name="floors">The floors of its page, which cover the promises that are only in memory.</param>
    public void Add(int slot, CopiedRow row, Ballot promised, Floors floors)
    {
        if (configuration.IsLeftover(row.Key, slot))
        {
            return;
        }

        if (!_rows.TryGetValue(row.Key, out var rows))
        {
            _rows[row.Key] = rows = [];
        }

        rows.Add((slot, row, Ballot.Max(promised, floors.Ballot)));
    }

    /// <summary>Returns the record that a read quorum of each half holds; null if it must be rewritten.</summary>
    public AgreedRow? Find(RegisterKey key)
    {
        if (!_rows.TryGetValue(key, out var rows) || rows.FindIndex(one => one.Slot == source) is not (>= 0 and var at))
        {
            return null;
        }

        // A rewrite also mends a damaged copy.
        var (promised, checksum) = (Ballot.Zero, new ValueChecksum(key));
        foreach (var one in rows)
        {
            promised = Ballot.Max(promised, one.Promised);
            var isIntact = one.Row.Value.Length > RecordHead.BytesMax
                ? checksum.IsIntact(one.Row.Value.Span, one.Row.Accepted)
                : checksum.IsHeadIntact(one.Row.Value.Span, one.Row.Accepted);
            if (promised.Counter > counterMax || !isIntact)
            {
                return null;
            }
        }

        // In a hand-over, the giver alone decides, because every prepare so far has needed its quorum (rule P4).
        var (owner, others) = (configuration.OwnerOf(key), rows.Select(static one => (one.Slot, one.Row)));
        return CopyChoice.Choose(owner, Ballot.Zero, source, rows[at].Row, others) == CopyStep.Install
            ? new AgreedRow(rows[at].Row, promised)
            : null;
    }
}
