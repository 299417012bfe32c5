using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers;

/// <summary>The pages of several slots, combined.</summary>
internal sealed class FoundPage
{
    /// <param name="configuration">The configuration of the scan.</param>
    /// <param name="answered">The slots that answered.</param>
    /// <param name="pages">Their pages.</param>
    /// <param name="counts">Tells which rows count; null for all.</param>
    /// <param name="limit">The most registers. Each of several teams may fill a page by itself.</param>
    public FoundPage(
        Configuration configuration,
        SlotSet answered,
        Dictionary<int, ScanPage> pages,
        Func<FoundRow, bool>? counts = null,
        int? limit = null)
    {
        (Configuration, Answered, Asked) = (configuration, answered, configuration.All);
        HasErased = pages.Values.Any(static page => !page.Floors.Ballot.IsZero);
        Sparse = SlotSet.Of(pages.Where(static page => page.Value.IsSparse).Select(static page => page.Key));

        // If a page is not the last one, its slot has not reported what it holds after the end of the page.
        foreach (var (_, page) in pages)
        {
            if (!page.Complete && (Next is null || page.Rows[^1].Key < Next))
            {
                Next = page.Rows[^1].Key;
            }
        }

        Rows = pages.SelectMany(page => page.Value.Rows.Select(row => new FoundRow(page.Key, row)))
            .Where(found => (Next is null || found.Row.Key <= Next) && counts?.Invoke(found) != false)
            .GroupBy(found => found.Row.Key)
            .OrderBy(group => group.Key);
        if (limit is { } most)
        {
            var (all, bytes) = (Rows.ToList(), 0L);
            var kept = all.Take(most)
                .TakeWhile(rows => (bytes += rows.First().Row.Value.Length) - rows.First().Row.Value.Length
                    < ScanRequest.ValueBytesMax)
                .ToList();
            (Rows, Next) = (kept, kept.Count < all.Count ? kept[^1].Key : Next);
        }
    }

    public Configuration Configuration { get; }

    /// <summary>The slots of the teams that can have the keys of the query.</summary>
    public SlotSet Asked { get; init; }

    /// <summary>The slots that answered.</summary>
    public SlotSet Answered { get; }

    /// <summary>Those of them whose pages may leave rows out.</summary>
    public SlotSet Sparse { get; }

    /// <summary>True if one of them has ever removed a row. Another slot may still have that row.</summary>
    public bool HasErased { get; }

    /// <summary>The rows by register.</summary>
    public IEnumerable<IGrouping<RegisterKey, FoundRow>> Rows { get; }

    /// <summary>The key after which the next page begins; null if this is the last one.</summary>
    public RegisterKey? Next { get; }
}

/// <summary>A row and its slot.</summary>
internal readonly record struct FoundRow(int Slot, ScannedRow Row)
{
    /// <summary>True if the slot has accepted the same ballot and value as another row.</summary>
    public bool Holds(ScannedRow other) =>
        Row.AcceptedBallot == other.AcceptedBallot && Row.Value.Span.SequenceEqual(other.Value.Span);
}
