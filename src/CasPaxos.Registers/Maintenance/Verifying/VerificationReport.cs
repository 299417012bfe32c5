using CasPaxos.Partitions;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The results of a verification so far. Its JSON is stored, and shown to operators.</summary>
internal sealed class VerificationReport
{
    /// <summary>Only keys that begin with this text are verified.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>Only keys above this one are verified; null for all.</summary>
    public string? BeganAfter { get; init; }

    /// <summary>The last key that was verified; null at the beginning and at the end.</summary>
    public string? After { get; set; }

    /// <summary>Null until the last page is verified.</summary>
    public DateTimeOffset? Ended { get; set; }

    /// <summary>The registers that exist.</summary>
    public long Registers { get; set; }

    /// <summary>The size of their values, with their parts.</summary>
    public long ValueBytes { get; set; }

    /// <summary>The tombstones that are not erased yet.</summary>
    public long Deleted { get; set; }

    /// <summary>The keys for which slots hold only promises. They are harmless, and a sweep erases them.</summary>
    public long PromisesOnly { get; set; }

    public List<SlotReport> Slots { get; init; } = [];

    /// <summary>The findings that still need attention.</summary>
    public long Unrepaired => Slots.Sum(static slot => slot.Unrepaired);

    /// <summary>True if every slot has shown all its copies.</summary>
    public bool Complete => Slots.TrueForAll(static slot => slot.Complete);

    public void Add(CopyPage page, IEnumerable<Finding> findings, DateTimeOffset now)
    {
        var slots = new SlotReport[page.Configuration.Members.Length];
        foreach (var slot in page.Configuration.Before)
        {
            slots[slot] = FindOrAdd(slot, page.Configuration.Incarnations[slot]);
            slots[slot].Complete &= page.Answered.Contains(slot);
            slots[slot].Unanswered += page.Answered.Contains(slot) ? 0 : page.Registers.Count;
        }

        foreach (var copies in page.Registers.Where(static copies => !SystemKeys.IsOwn(copies.Key)))
        {
            Registers += copies.Record is { IsTombstone: false } && !SystemKeys.Contains(copies.Key) ? 1 : 0;
            ValueBytes += copies.Record?.Payload.Length ?? 0;
            Deleted += copies.Record is { IsTombstone: true } ? 1 : 0;
            PromisesOnly += copies.Rows.All(static found => found.Row.AcceptedBallot.IsZero) ? 1 : 0;
            foreach (var (slot, row) in copies.Rows.Where(static found => !found.Row.AcceptedBallot.IsZero))
            {
                slots[slot].Rows++;
                slots[slot].Bytes += row.Value.Length;
            }
        }

        foreach (var finding in findings)
        {
            var slot = slots[finding.Slot];
            slot.Found[finding.State] = slot.Found.GetValueOrDefault(finding.State) + 1;
            slot.Repaired += finding.Repaired ? 1 : 0;
        }

        (After, Ended) = (page.Next?.Text, page.Next is null ? now : null);
    }

    /// <summary>Adds rows that all slots of their teams hold alike. The pages end at the same key.</summary>
    public void Add((Configuration Team, PageDigest Page)[] pages, DateTimeOffset now)
    {
        foreach (var (team, page) in pages)
        {
            foreach (var slot in team.Halves[0].Slots)
            {
                var report = FindOrAdd(slot, team.Incarnations[slot]);
                (report.Rows, report.Bytes) = (report.Rows + page.Tally.Rows, report.Bytes + page.Tally.Bytes);
            }
        }

        Registers += pages.Sum(static one => one.Page.Tally.Registers);
        ValueBytes += pages.Sum(static one => one.Page.Tally.ValueBytes);
        Deleted += pages.Sum(static one => one.Page.Tally.Deleted);
        (After, Ended) = (pages[0].Page.Next?.Text, pages[0].Page.Next is null ? now : null);
    }

    private SlotReport FindOrAdd(int slot, Guid incarnation)
    {
        if (Slots.Find(one => one.Incarnation == incarnation) is not { } found)
        {
            // A slot that has joined meanwhile has not shown the earlier registers.
            found = new SlotReport { Slot = slot, Incarnation = incarnation, Complete = Registers == 0 };
            Slots.Add(found);
        }

        return found;
    }
}

/// <summary>The results of a verification for one slot.</summary>
internal sealed class SlotReport
{
    public int Slot { get; init; }

    public Guid Incarnation { get; init; }

    /// <summary>False if the slot did not answer for some registers. Its figures then lack them.</summary>
    public bool Complete { get; set; }

    /// <summary>The registers for which it did not answer.</summary>
    public long Unanswered { get; set; }

    /// <summary>Its rows with a value or a tombstone.</summary>
    public long Rows { get; set; }

    /// <summary>The size of their records, which contain operation ids too.</summary>
    public long Bytes { get; set; }

    /// <summary>How many of its copies had each state, before any repair.</summary>
    public SortedDictionary<CopyState, long> Found { get; init; } = [];

    public long Repaired { get; set; }

    public long Unrepaired => Found.Values.Sum() - Repaired;

    /// <summary>The registers whose newest ballot it lacked, before any repair.</summary>
    public long Behind => Found.GetValueOrDefault(CopyState.Missing) + Found.GetValueOrDefault(CopyState.Behind);
}
