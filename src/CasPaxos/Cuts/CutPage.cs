using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Cuts;

/// <summary>The rows of a snapshot after some key, and the rules that combine such pages (rules 32 and 33).</summary>
/// <param name="Rows">In the byte order of keys. Not empty, unless the page is complete.</param>
/// <param name="Complete">True if no row follows.</param>
internal sealed record CutPage(IReadOnlyList<CutRow> Rows, bool Complete)
{
    /// <summary>Returns a page of a snapshot that consists of saved old rows.</summary>
    /// <param name="live">The current rows of the store.</param>
    /// <param name="saved">
    /// The saved rows after the same key. They must be read afterwards, so that they cover each change in the live
    /// rows. A register that had no row is saved with the ballot zero.
    /// </param>
    public static CutPage Overlay(CutPage live, CutPage saved)
    {
        ArgumentNullException.ThrowIfNull(live);
        ArgumentNullException.ThrowIfNull(saved);
        var end = FindEnd([live, saved]);
        if (saved.Rows.All(row => row.Key > end))
        {
            return live;
        }

        var rows = saved.Rows.Concat(live.Rows).DistinctBy(static row => row.Key);
        return new CutPage([.. rows.Where(row => !(row.Key > end)).OrderBy(static row => row.Key)], end is null);
    }

    /// <summary>Chooses the state of each register, as a proposer would after a power failure.</summary>
    /// <param name="configuration">The configuration of the cut.</param>
    /// <param name="pages">The pages of counted slots after the same key, by slot.</param>
    /// <returns>
    /// The rows with the highest ballots, tombstones included; the registers with too few intact answers; and the key
    /// after which the next page begins, or null.
    /// </returns>
    public static (IReadOnlyList<CutRow> Rows, IReadOnlyList<RegisterKey> Damaged, RegisterKey? Next) Combine(
        Configuration configuration, IReadOnlyDictionary<int, CutPage> pages)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(pages);
        var answered = pages.Keys.Aggregate(default(SlotSet), static (slots, slot) => slots.With(slot));
        var next = FindEnd(pages.Values);
        var (rows, damaged) = (new List<CutRow>(), new List<RegisterKey>());
        Predicate<(int Slot, CutRow Row)> isIgnored = found => !IsRead(configuration, found.Row.Key, found.Slot);
        foreach (var register in GroupByKey(pages))
        {
            var key = register[0].Row.Key;
            register.RemoveAll(isIgnored);
            if (key > next || register.Count == 0)
            {
                continue;
            }

            if (Choose(configuration.For(key), answered, register) is not { } newest)
            {
                damaged.Add(key);
            }
            else if (!newest.Accepted.IsZero)
            {
                rows.Add(newest);
            }
        }

        return (rows, damaged, next);
    }

    /// <summary>Returns true if the snapshots of these slots show every register (rule 32).</summary>
    /// <remarks>
    /// During a change of the members, only the old half counts. It has chosen all that both halves have, and a new
    /// member may still lack rows.
    /// </remarks>
    internal static bool Suffices(Configuration configuration, SlotSet slots) =>
        configuration.Views.All(view => Shows(view, slots));

    /// <summary>False for a leftover, and for the row of a team that is only taking the register (rule P8).</summary>
    internal static bool IsRead(Configuration configuration, RegisterKey key, int slot) =>
        configuration.Map is null || configuration.For(key).Halves[0].Slots.Contains(slot);

    /// <summary>Does the same as <see cref="Suffices"/> for the registers of one view.</summary>
    internal static bool Shows(Configuration configuration, SlotSet slots)
    {
        var half = configuration.Halves[0];
        return half.IsQuorum(slots, half.PrepareQuorum);
    }

    /// <summary>Merges the pages. The rows of each key come in the same list, which is then filled again.</summary>
    private static IEnumerable<List<(int Slot, CutRow Row)>> GroupByKey(IReadOnlyDictionary<int, CutPage> pages)
    {
        var cursors = pages.Select(static page => (Slot: page.Key, Rows: InOrder(page.Value.Rows), At: 0)).ToArray();
        var register = new List<(int Slot, CutRow Row)>();
        while (true)
        {
            RegisterKey? least = null;
            foreach (var (_, rows, at) in cursors)
            {
                least = at < rows.Count && !(least <= rows[at].Key) ? rows[at].Key : least;
            }

            if (least is null)
            {
                yield break;
            }

            register.Clear();
            foreach (ref var cursor in cursors.AsSpan())
            {
                while (cursor.At < cursor.Rows.Count && cursor.Rows[cursor.At].Key == least)
                {
                    register.Add((cursor.Slot, cursor.Rows[cursor.At++]));
                }
            }

            yield return register;
        }
    }

    /// <summary>A damaged key may be out of order. It must not hide the rows behind it from the merge.</summary>
    private static IReadOnlyList<CutRow> InOrder(IReadOnlyList<CutRow> rows) =>
        Enumerable.Range(0, rows.Count).All(i => i == 0 || rows[i - 1].Key < rows[i].Key)
            ? rows
            : [.. rows.OrderBy(static row => row.Key)];

    /// <summary>A slot without a row has answered too. A damaged row is no answer (rule 21).</summary>
    private static CutRow? Choose(Configuration configuration, SlotSet answered, List<(int Slot, CutRow Row)> register)
    {
        var key = register[0].Row.Key;
        var checksum = new ValueChecksum(key);
        var (newest, isAmbiguous) = (new CutRow(key, Ballot.Zero, default), false);
        foreach (var (slot, row) in register)
        {
            if (!checksum.IsIntact(row.Value.Span, row.Accepted))
            {
                answered = answered.Except(default(SlotSet).With(slot));
            }
            else if (row.Accepted > newest.Accepted)
            {
                (newest, isAmbiguous) = (row, false);
            }
            else if (row.Accepted == newest.Accepted)
            {
                isAmbiguous |= !row.Value.Span.SequenceEqual(newest.Value.Span);
            }
        }

        return Shows(configuration, answered) && !isAmbiguous ? newest : null;
    }

    /// <summary>A page that is not complete says nothing about the keys after its last row.</summary>
    private static RegisterKey? FindEnd(IEnumerable<CutPage> pages) =>
        pages.Where(static page => !page.Complete).Min(static page => (RegisterKey?)page.Rows[^1].Key);
}
