using System.Collections.Immutable;

namespace CasPaxos.Following;

/// <summary>How far a target has the changes of each store.</summary>
/// <param name="Layout">The layout of the partitions for which the positions hold.</param>
/// <param name="ByStore">The position in the journal of each incarnation.</param>
internal sealed record JournalPositions(long Layout, ImmutableDictionary<Guid, long> ByStore)
{
    public static JournalPositions None { get; } = new(0, []);

    /// <summary>
    /// Returns those that still hold (rule Q3). After a hand-over none does, because the taker's journal never names a
    /// register that the giver had already erased.
    /// </summary>
    public JournalPositions ValidIn(Configuration configuration)
    {
        var layout = configuration.Map?.Layout ?? 0;
        var lost = ByStore.Keys.Where(store => layout != Layout || configuration.FindSlot(store) is null);
        return new(layout, ByStore.RemoveRange(lost));
    }

    public JournalPositions With(Guid store, long position) => this with { ByStore = ByStore.SetItem(store, position) };

    public JournalPositions Without(IEnumerable<Guid> stores) => this with { ByStore = ByStore.RemoveRange(stores) };
}
