using CasPaxos.Locks;
using CasPaxos.Records;

namespace CasPaxos.Registers.Maintenance;

/// <summary>What each slot holds of one register, without the value. It is shown to operators as JSON.</summary>
/// <param name="Key">The register.</param>
/// <param name="Chosen">The ETag on which a quorum agrees, or <c>absent</c>; null if no quorum agrees.</param>
/// <param name="Silent">The slots that did not answer.</param>
/// <param name="Copies">What the other slots hold.</param>
/// <param name="Operations">The changes that the newest record shows, the newest first.</param>
/// <param name="Finalized">The retries that the newest record has finalized without a change (rule 12).</param>
internal sealed record Inspection(
    string Key,
    string? Chosen,
    IReadOnlyList<int> Silent,
    IReadOnlyList<InspectedCopy> Copies,
    IReadOnlyList<InspectedOperation> Operations,
    IReadOnlyList<InspectedOperation> Finalized)
{
    /// <summary>The fence of the newest record; null if it has none.</summary>
    public string? Fence { get; init; }

    /// <summary>The holders and waiters, if the newest record is that of a lock.</summary>
    public IReadOnlyList<LockEntry> Lock { get; init; } = [];

    /// <summary>True if all slots have answered, and all copies are current.</summary>
    public bool AllAgree => Silent.Count == 0 && Copies.All(static copy => copy.State == CopyState.Current);

    /// <summary>Looks at a register, and does not write it.</summary>
    public static async Task<Inspection> TakeAsync(
        RegisterClient registers, RegisterKey key, CancellationToken cancellationToken)
    {
        var (configuration, copies) = await new CopyReader(registers).ReadOneAsync(key, cancellationToken);
        var (half, record) = (configuration.Halves[0], copies.Record ?? RegisterRecord.None);
        var unlisted = CopyReader.WithoutListing(configuration);
        var shown = copies.Rows.Zip(
            copies.States, (found, state) => InspectedCopy.Of(found, state, !unlisted.Contains(found.Slot))).ToList();
        var agreed = shown.Where((copy, i) => copy.Etag is not null
            && half.IsReadQuorum(CopyReader.SlotsOf(copies.Rows.Where(other => other.Holds(copies.Rows[i].Row)))));
        return new Inspection(
            key.Text,
            agreed.FirstOrDefault()?.Etag,
            [.. half.Slots.Except(CopyReader.SlotsOf(copies.Rows))],
            shown,
            [.. record.Recent.Ids
                .Select(id => new InspectedOperation($"{id}", record.Version - record.Recent.Age(id)!.Value))
                .OrderByDescending(static operation => operation.Version)],
            [.. record.Recent.Finalized.Select(
                static one => new InspectedOperation($"{one.Id}", one.Version, one.Refusal))])
        {
            Fence = record.Fence?.ToString(),
            Lock = LockQueue.TryRead(record.View) ?? [],
        };
    }
}

/// <summary>An operation, and the version that the register had after it.</summary>
internal sealed record InspectedOperation(string Id, long Version, RefusalReason? Refusal = null);

/// <summary>What one slot holds of a register.</summary>
/// <param name="Slot">The slot.</param>
/// <param name="State">How its copy compares with the others.</param>
/// <param name="Promised">The promised ballot; null if there is none, or if the slot does not show it.</param>
/// <param name="Accepted">The accepted ballot; null if there is none.</param>
/// <param name="Bytes">The size of the whole record.</param>
/// <param name="Etag">The ETag or <c>absent</c>; null if the record cannot be read.</param>
/// <param name="Version">The version, also of a tombstone; null without a record.</param>
/// <param name="ValueBytes">The size of the value; null without a record.</param>
internal sealed record InspectedCopy(
    int Slot,
    CopyState State,
    string? Promised,
    string? Accepted,
    int Bytes,
    string? Etag,
    long? Version,
    int? ValueBytes)
{
    public static InspectedCopy Of(FoundRow found, CopyState state, bool showsPromise)
    {
        var (slot, row) = found;
        var isIntact = state is not (CopyState.Damaged or CopyState.Lost);
        var record = isIntact && !row.AcceptedBallot.IsZero ? RegisterCopies.TryDecode(row.Value) : null;
        return new InspectedCopy(
            slot,
            state,
            showsPromise && !row.Promised.IsZero ? $"{row.Promised}" : null,
            row.AcceptedBallot.IsZero ? null : $"{row.AcceptedBallot}",
            row.Value.Length,
            (isIntact && row.AcceptedBallot.IsZero ? ETag.Absent : record?.View.ETag)?.ToString(),
            record?.Version,
            record?.Payload.Length);
    }
}
