using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Maintenance;

/// <summary>What one slot holds of a register, compared with the other slots.</summary>
internal enum CopyState
{
    /// <summary>No other slot has a newer record.</summary>
    Current,

    /// <summary>The slot has no value. It has missed the creation, or somebody has deleted its row.</summary>
    Missing,

    /// <summary>The slot has an older value. It has missed changes, or somebody has put an old row back.</summary>
    Behind,

    /// <summary>The value fails its checksum (rule 21).</summary>
    Damaged,

    /// <summary>The promise is damaged too, so the row is never used again (rule M15).</summary>
    Lost,

    /// <summary>Another slot has another value for the same ballot, and no quorum has this one (rule 21).</summary>
    Contradictory,

    /// <summary>
    /// Slots with most of the votes have nothing, so this value cannot be chosen. A creation was not finished, somebody
    /// has put an erased row back, or somebody has deleted the other rows.
    /// </summary>
    Orphan,

    /// <summary>The value is intact, but this version does not know its format.</summary>
    Unreadable,

    /// <summary>The copy is the root of a large value, and no slot has one of its parts.</summary>
    Incomplete,
}

/// <summary>Compares the copies of one register. It does no I/O.</summary>
internal sealed class RegisterCopies
{
    private readonly CopyState[] _states;

    /// <param name="key">The register.</param>
    /// <param name="half">The slots that should hold the register.</param>
    /// <param name="rows">A row for each of these slots that has answered; an empty one if it holds nothing.</param>
    /// <param name="counterLimit">See <see cref="Ballot.CounterLimit"/>.</param>
    public RegisterCopies(RegisterKey key, Half half, FoundRow[] rows, long counterLimit)
    {
        (Key, Rows) = (key, rows);
        var checksum = new ValueChecksum(key);
        _states = Array.ConvertAll(rows, found => FindDamage(found.Row, checksum, counterLimit));
        var intact = rows.Where((_, i) => _states[i] == CopyState.Current).ToArray();

        // Of two values for the highest ballot, the one with more votes counts.
        var newest = intact.DefaultIfEmpty()
            .MaxBy(found => (found.Row.AcceptedBallot, half.VotesOf(HoldersOf(found.Row)))).Row;
        Holders = HoldersOf(newest);
        IsAgreed = half.IsReadQuorum(Holders);
        if (newest.AcceptedBallot.IsZero)
        {
            return;
        }

        Record = TryDecode(newest.Value);
        var isContradicted = intact.Count(found => found.Row.AcceptedBallot == newest.AcceptedBallot) > Holders.Count;
        var empty = half.VotesOf(HoldersOf(default));
        var isOrphan = Record is { IsTombstone: false }
            && half.Votes - empty < Math.Min(half.AcceptQuorum, empty);
        MayRepair = !isOrphan && (IsAgreed || !isContradicted);
        for (var i = 0; i < rows.Length; i++)
        {
            _states[i] = _states[i] == CopyState.Current ? Compare(rows[i].Slot, rows[i].Row) : _states[i];
        }

        // The slots erase a tombstone one after the other, so it may be missing.
        CopyState Compare(int slot, ScannedRow row) =>
            row.AcceptedBallot.IsZero
                ? (isOrphan || Record?.IsErasable == true ? CopyState.Current : CopyState.Missing)
            : isOrphan ? CopyState.Orphan
            : row.AcceptedBallot < newest.AcceptedBallot ? CopyState.Behind
            : isContradicted && !(IsAgreed && Holders.Contains(slot)) ? CopyState.Contradictory
            : Record is null ? CopyState.Unreadable
            : CopyState.Current;

        SlotSet HoldersOf(ScannedRow row) => intact.Where(found => found.Holds(row))
            .Aggregate(default(SlotSet), static (slots, found) => slots.With(found.Slot));
    }

    public RegisterKey Key { get; }

    public IReadOnlyList<FoundRow> Rows { get; }

    /// <summary>The state of each of the <see cref="Rows"/>.</summary>
    public IReadOnlyList<CopyState> States => _states;

    /// <summary>The newest intact record; null if there is none, or if it cannot be read.</summary>
    public RegisterRecord? Record { get; }

    /// <summary>The slots with the newest intact record. If there is none, the slots that hold nothing.</summary>
    public SlotSet Holders { get; }

    /// <summary>True if the <see cref="Holders"/> are a read quorum, so their state is chosen (rule 13).</summary>
    public bool IsAgreed { get; }

    /// <summary>
    /// True if the newest record may be copied to the other slots. Otherwise a repair would have to guess. It could
    /// bring a deleted register back, or destroy the last copy of a value.
    /// </summary>
    public bool MayRepair { get; }

    /// <summary>Returns the slots whose copies have one of these states.</summary>
    public SlotSet SlotsThatAre(params ReadOnlySpan<CopyState> states)
    {
        var slots = default(SlotSet);
        for (var i = 0; i < _states.Length; i++)
        {
            slots = states.Contains(_states[i]) ? slots.With(Rows[i].Slot) : slots;
        }

        return slots;
    }

    /// <summary>Decodes an intact value; null if its format is unknown.</summary>
    public static RegisterRecord? TryDecode(ReadOnlyMemory<byte> value)
    {
        try
        {
            return RecordCodec.Decode(value);
        }
        catch (RecordFormatException)
        {
            return null;
        }
    }

    /// <summary>Returns what one row shows by itself.</summary>
    public static CopyState FindDamage(ScannedRow row, ValueChecksum checksum, long counterLimit) =>
        row.AcceptedBallot == AcceptorRow.Lost.Accepted
        || row.Promised < row.AcceptedBallot
        || row.Promised.Counter > counterLimit ? CopyState.Lost
        : checksum.IsIntact(row.Value.Span, row.AcceptedBallot) ? CopyState.Current
        : CopyState.Damaged;
}
