using System.Collections.Immutable;

namespace CasPaxos.Records;

/// <summary>
/// The stored state of a register: its version, its creation, a payload or a tombstone, and the ids of its latest
/// operations.
/// </summary>
/// <param name="Version">Rises by one with each change, deletions included.</param>
/// <param name="CreationId">Random, new with each creation; a tombstone keeps it.</param>
/// <param name="CreationVersion">The version at which this creation began; a tombstone keeps it.</param>
/// <param name="IsTombstone">
/// True if the register does not exist: it is deleted and not yet erased, or this is <see cref="None"/>.
/// </param>
/// <param name="Payload">The value; empty in a tombstone.</param>
/// <param name="Recent">
/// The latest operations. A tombstone keeps them, and so does a register that is created from it (rule 12).
/// </param>
internal sealed record RegisterRecord(
    long Version,
    Guid CreationId,
    long CreationVersion,
    bool IsTombstone,
    ReadOnlyMemory<byte> Payload,
    RecentOperations Recent)
{
    /// <summary>The greatest version. It is far below an overflow, so that no round can reach it.</summary>
    public const long VersionMax = long.MaxValue / 2;

    /// <summary>The record of a register that was never written: absent, at version 0.</summary>
    public static readonly RegisterRecord None =
        new(0, Guid.Empty, 0, IsTombstone: true, default, RecentOperations.None);

    /// <summary>
    /// The record of a register for which a quorum has accepted nothing: absent, at the version floor. A creation
    /// builds on this version (rule 19). The record is written only if the absence itself must be chosen, so that an
    /// earlier accept in flight cannot take effect afterwards.
    /// </summary>
    /// <param name="version">The greatest version floor of a quorum; 0 or more.</param>
    public static RegisterRecord Absent(long version) =>
        version == 0 ? None : None with { Version = version, CreationVersion = version };

    /// <summary>
    /// The greatest token of an applied change; null if there is none. A tombstone keeps it (rule 26).
    /// </summary>
    public FencingToken? Fence { get; init; }

    /// <summary>When the register expires; null if it does not, and in a tombstone (rule E7).</summary>
    public Lifetime? Lifetime { get; init; }

    /// <summary>True for a tombstone without a fence. Erasing a fence would let former holders write again.</summary>
    public bool IsErasable => IsTombstone && Fence is null;

    /// <summary>The position of the register with this record, also for a tombstone.</summary>
    public Position Position => new(CreationId, Version);

    /// <summary>The ETag of this state, also for a tombstone.</summary>
    public ETag ETag => new(CreationId, Version);

    /// <summary>The state that users see. A tombstone is an absent register.</summary>
    public Snapshot View => IsTombstone ? Snapshot.Absent : new(ETag, Payload);

    /// <summary>
    /// True if the record shows every change since a position. An operation whose first request started at that
    /// position or later is then not part of this record, if neither its id nor its fingerprint is shown (rule 12).
    /// </summary>
    /// <remarks>
    /// Only the versions are compared, because they never restart (rule 19). A record of a lower version shows nothing.
    /// The version floors of databases may differ for a while, so a position can be above the version that another
    /// quorum reports. If the operation were applied there, it could be applied again after the register has passed
    /// that position.
    /// </remarks>
    /// <param name="since">The position of the register before the first request of the operation.</param>
    public bool ShowsAllSince(Position since) => since.Version >= OldestShown && since.Version <= Version;

    /// <summary>True if an operation may be part of this record although its id is not shown (rule 12).</summary>
    /// <param name="id">The operation.</param>
    /// <param name="since">The position of the register before the first request of the operation.</param>
    public bool MayHide(OperationId id, Position since) =>
        !ShowsAllSince(since) || Recent.MayHide(id, Version - since.Version);

    /// <summary>Adds the operations of one round.</summary>
    /// <param name="applied">
    /// The operations that led from the previous record to this version and payload, in order.
    /// </param>
    /// <param name="finalized">The operations that were finalized without a change.</param>
    /// <param name="idsMin">How many ids to keep at least.</param>
    /// <param name="reach">How many changes before those ids to show at least.</param>
    /// <param name="keepsFewIds">
    /// True to keep the ids of only the latest rounds. Fingerprints then show the rest of <paramref name="idsMin"/>.
    /// </param>
    internal RegisterRecord Remember(
        ImmutableArray<OperationId> applied,
        ImmutableArray<FinalizedOperation> finalized,
        int idsMin,
        int reach = 0,
        bool keepsFewIds = false)
    {
        reach = keepsFewIds ? Math.Clamp(idsMin - RecentOperations.RoundsMin, reach, RecentOperations.ReachMax) : reach;
        var recent = Recent.WithReach(Math.Max(reach, ReachAfter(applied.Length)));
        recent = applied.IsEmpty ? recent : recent.Add(applied, keepsFewIds ? 0 : idsMin);
        recent = finalized.IsEmpty && (applied.IsEmpty || Recent.Finalized.IsEmpty)
            ? recent
            : recent.WithFinalized(finalized, Version, most: idsMin);
        return recent == Recent ? this : this with { Recent = recent };
    }

    /// <summary>
    /// Distant callers may be gone. So the reach is halved each time the register has changed sixteen times as often as
    /// the reach. If such a caller is still there, one of its requests is overtaken once more.
    /// </summary>
    private int ReachAfter(int applied)
    {
        var reach = Recent.Reach;
        var stays = reach == 0 || Version / (16L * reach) == (Version - applied) / (16L * reach);
        return stays ? reach : reach / 2;
    }

    /// <summary>The version since which every change is shown.</summary>
    private long OldestShown => Version - Recent.Shown;
}
