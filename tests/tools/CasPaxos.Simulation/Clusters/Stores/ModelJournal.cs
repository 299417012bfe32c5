using System.Collections.Immutable;
using CasPaxos.Copies;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A node's journal, and its positions in those of its peers: a part of its disk.</summary>
internal sealed record ModelJournal
{
    /// <summary>By the incarnations of the peers.</summary>
    public ImmutableDictionary<Guid, long> Positions { get; init; } = [];

    public long End { get; private init; }

    /// <summary>The latest entry of each key, also if it was trimmed.</summary>
    private ImmutableDictionary<RegisterKey, Ballot> Latest { get; init; } = [];

    private ImmutableList<CopiedRow> Changes { get; init; } = [];

    /// <summary>Names a key if its ballot has changed. A promise alone is no change.</summary>
    /// <param name="key">The register.</param>
    /// <param name="accepted">Zero for an erased row.</param>
    /// <param name="kept">How many changes the journal keeps.</param>
    public ModelJournal With(RegisterKey key, Ballot accepted, int kept) => Latest.GetValueOrDefault(key) == accepted
        ? this
        : this with
        {
            Latest = Latest.SetItem(key, accepted),
            Changes = (Changes.Count < kept ? Changes : Changes.RemoveAt(0)).Add(new(key, accepted)),
            End = End + 1,
        };

    public JournalPage Read(long? position, int limit)
    {
        if (position is not { } known || known > End || End - known > Changes.Count)
        {
            return new(Changes: null, End);
        }

        var page = Changes.TakeLast((int)(End - known)).Take(limit).ToList();
        return new(
            [.. page.GroupBy(static row => row.Key).Select(static rows => rows.Last())],
            known + page.Count,
            Left: End - known - page.Count);
    }
}
