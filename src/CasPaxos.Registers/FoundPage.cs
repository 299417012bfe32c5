using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers;

/// <summary>The pages of several slots, combined.</summary>
internal sealed class FoundPage
{
    public FoundPage(Configuration configuration, SlotSet answered, Dictionary<int, ScanPage> pages)
    {
        (Configuration, Answered) = (configuration, answered);
        HasErased = pages.Values.Any(static page => !page.Floors.Ballot.IsZero);

        // If a page is not the last one, its slot has not reported what it holds after the end of the page.
        foreach (var (_, page) in pages)
        {
            if (!page.Complete && (Next is null || page.Rows[^1].Key < Next))
            {
                Next = page.Rows[^1].Key;
            }
        }

        Rows = pages.SelectMany(page => page.Value.Rows.Select(row => new FoundRow(page.Key, row)))
            .Where(found => Next is null || found.Row.Key <= Next)
            .GroupBy(found => found.Row.Key)
            .OrderBy(group => group.Key);
    }

    public Configuration Configuration { get; }

    /// <summary>The slots that answered.</summary>
    public SlotSet Answered { get; }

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
