using CasPaxos.Cuts;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Increments;

/// <summary>How far a chain of backups has read one store.</summary>
/// <param name="Incarnation">The store.</param>
/// <param name="Position">A position in its journal, from before the last cut in which it was read.</param>
/// <param name="Open">
/// The keys for which it may hold a newer row than the chain, although its journal is silent.
/// </param>
internal sealed record FollowedStore(Guid Incarnation, long Position, IReadOnlyList<string> Open)
{
    /// <summary>The <see cref="PartitionMap.Layout"/> of that cut.</summary>
    public long Layout { get; init; }
}

/// <summary>
/// Decides which keys of a cut go into the next file of a continuous backup, and what its child must read again (rule
/// 46). Not safe for concurrent use.
/// </summary>
/// <param name="configuration">The configuration of the cut.</param>
/// <param name="parent">The stores that the parent has followed; empty for a base, which reads all keys.</param>
internal sealed class ChainStep(Configuration configuration, IReadOnlyList<FollowedStore> parent)
{
    /// <summary>The open keys of all stores must fit into one register.</summary>
    private const int OpenCharsMax = 50_000;

    private readonly Dictionary<int, long> _positions = [];
    private readonly HashSet<Guid> _lost = [];
    private readonly HashSet<RegisterKey> _changed = [];
    private readonly List<string> _open = [];
    private long _openChars;

    /// <summary>The counted slots that are read, and have answered all pages so far.</summary>
    public SlotSet Sources { get; private set; }

    /// <summary>True if the sources show every register (rule 32).</summary>
    public bool IsPossible => CutPage.Suffices(configuration, Sources);

    /// <summary>
    /// A hand-over needs a new base when it has finished. The chain may have a write that only the giver had, and no
    /// journal of the taker names it.
    /// </summary>
    private long Layout => configuration.Map?.Layout ?? 0;

    /// <summary>Returns how far the parent has followed a slot; null if an increment cannot read this slot.</summary>
    public FollowedStore? FindInParent(int slot) =>
        parent.FirstOrDefault(store => store.Incarnation == configuration.Incarnations[slot] && store.Layout == Layout);

    /// <summary>Adds a counted slot to a base.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="position">The position of its journal before the hold; null if it has none.</param>
    public void AddToBase(int slot, long? position)
    {
        Sources = Sources.With(slot);
        if (position is { } known)
        {
            _positions[slot] = known;
        }
    }

    /// <summary>Adds a counted slot of the parent to an increment.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="position">The position of its journal before the hold.</param>
    /// <param name="changes">
    /// The keys in its journal, from the parent's position until after the hold; null if it no longer has them.
    /// </param>
    public void AddToIncrement(int slot, long position, IEnumerable<RegisterKey>? changes)
    {
        if (changes is null)
        {
            _lost.Add(configuration.Incarnations[slot]);
            return;
        }

        _changed.UnionWith(changes);
        AddToBase(slot, position);
    }

    /// <summary>Returns the keys that an increment must read, in their order.</summary>
    public List<RegisterKey> ListKeys() =>
        [.. _changed.Union(parent.SelectMany(static store => store.Open).Select(key => new RegisterKey(key))).Order()];

    /// <summary>Does the same as <see cref="CutPage.Combine"/>. A source without a page is read no further.</summary>
    public (IReadOnlyList<CutRow> Rows, IReadOnlyList<RegisterKey> Damaged, RegisterKey? Next) Decide(
        IReadOnlyDictionary<int, CutPage> pages)
    {
        Sources = SetOf(pages.Keys);
        var (rows, damaged, next) = CutPage.Combine(configuration, pages);
        var winners = rows.ToDictionary(static row => row.Key, static row => row.Accepted);
        var registers = pages.SelectMany(static page => page.Value.Rows.Select(row => (Slot: page.Key, Row: row)))
            .Where(found => !(found.Row.Key > next))
            .Where(found => CutPage.IsRead(configuration, found.Row.Key, found.Slot))
            .GroupBy(static found => found.Row.Key);
        foreach (var register in registers)
        {
            if (!IsSettled(register, winners.GetValueOrDefault(register.Key)) || damaged.Contains(register.Key))
            {
                _openChars += register.Key.Text.Length;
                _open.AddRange(_openChars <= OpenCharsMax ? [register.Key.Text] : []);
            }
        }

        return (rows, damaged, next);
    }

    /// <summary>Returns the stores that a child of this file follows; null if too many keys are open for one.</summary>
    public IReadOnlyList<FollowedStore>? Finish()
    {
        var stores = new List<FollowedStore>();
        foreach (var slot in configuration.All)
        {
            var incarnation = configuration.Incarnations[slot];
            if (Sources.Contains(slot) && _positions.TryGetValue(slot, out var position))
            {
                stores.Add(new FollowedStore(incarnation, position, _open) { Layout = Layout });
            }
            else if (FindInParent(slot) is { } unread && !_lost.Contains(incarnation))
            {
                stores.Add(unread);
            }
        }

        return _openChars <= OpenCharsMax ? stores : null;
    }

    private static SlotSet SetOf(IEnumerable<int> slots) =>
        slots.Aggregate(default(SlotSet), static (set, slot) => set.With(slot));

    /// <summary>True if every later quorum shows the same row, unless one of its journals names the key.</summary>
    private bool IsSettled(IGrouping<RegisterKey, (int Slot, CutRow Row)> register, Ballot winner)
    {
        var checksum = new ValueChecksum(register.Key);
        var holders = SetOf(register.Where(one => one.Row.Accepted == winner).Select(static one => one.Slot));
        return register.All(one => checksum.IsIntact(one.Row.Value.Span, one.Row.Accepted))
            && (winner.IsZero || configuration.OwnerOf(register.Key).IsReadQuorum(holders));
    }
}
