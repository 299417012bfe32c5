using System.Collections.Immutable;

namespace CasPaxos.Records;

/// <summary>
/// The ids of a register's latest changes, oldest first, grouped by the round that applied them (rule 12). Each version
/// has one id. They show whether a retried operation was already applied. Also contains the operations that were
/// finalized without a change.
/// </summary>
/// <remarks>
/// A record keeps the ids of the latest <see cref="RoundsMin"/> rounds, and older ids while there are fewer than
/// <see cref="IdsMin"/>. So a round that combines many operations does not remove the ids of the round before it.
/// For a distant caller, the register may change more often during one call than these ids show. The record then also
/// keeps up to <see cref="Reach"/> fingerprints of older ids. They are enough to prove that an operation was not
/// applied.
/// </remarks>
internal sealed class RecentOperations
{
    /// <summary>How many of the latest rounds always keep their ids.</summary>
    public const int RoundsMin = 4;

    /// <summary>
    /// How many ids are kept, once there have been so many. Settings can raise this number, but not lower it. Only a
    /// <see cref="Operation.IsSoleWriter">sole writer</see> keeps fingerprints in their place.
    /// </summary>
    public const int IdsMin = 16;

    /// <summary>The greatest number of fingerprints; 2 bytes each.</summary>
    public const int ReachMax = 8_192;

    /// <summary>No ids.</summary>
    public static readonly RecentOperations None = new([], []);

    internal RecentOperations(ImmutableArray<OperationId> ids, ImmutableArray<int> rounds)
    {
        Ids = ids;
        Rounds = rounds;
    }

    /// <summary>
    /// The ids, oldest first. The last one made the record's version, the one before it the previous version, and so
    /// on.
    /// </summary>
    public ImmutableArray<OperationId> Ids { get; }

    /// <summary>How many ids each round applied, oldest first. The sum is the number of ids.</summary>
    public ImmutableArray<int> Rounds { get; }

    /// <summary>
    /// The <see cref="OperationId.Fingerprint"/>s of the changes just before those in <see cref="Ids"/>, oldest first.
    /// </summary>
    public ImmutableArray<ushort> Fingerprints { get; internal init; } = [];

    /// <summary>
    /// How many fingerprints are kept, once there have been so many changes. 0 unless a caller needs older changes than
    /// the ids show; at most <see cref="ReachMax"/>.
    /// </summary>
    public int Reach { get; internal init; }

    /// <summary>How many of the latest changes are shown, by id or by fingerprint.</summary>
    public int Shown => Ids.Length + Fingerprints.Length;

    /// <summary>
    /// The operations that were finalized at a version since which all changes are shown. Older ones are not needed.
    /// All requests of an operation carry the same position, and its version is not above the one at which the
    /// operation was finalized. No request is applied to a record that does not show all changes since its position.
    /// </summary>
    public ImmutableArray<FinalizedOperation> Finalized { get; internal init; } = [];

    /// <summary>Returns the ids after one more round.</summary>
    /// <param name="round">The ids that the round applied, in order; at least one.</param>
    /// <param name="idsMin">How many ids to keep at least, besides those of the latest rounds.</param>
    public RecentOperations Add(ImmutableArray<OperationId> round, int idsMin = IdsMin)
    {
        var dropped = 0;
        var droppedRounds = 0;
        while (Rounds.Length - droppedRounds >= RoundsMin
            && Ids.Length - dropped - Rounds[droppedRounds] + round.Length >= idsMin)
        {
            dropped += Rounds[droppedRounds++];
        }

        return new RecentOperations(
            [.. Ids.AsSpan()[dropped..], .. round], [.. Rounds.AsSpan()[droppedRounds..], round.Length])
        {
            Fingerprints = FingerprintsWith(dropped),
            Reach = Reach,
            Finalized = Finalized,
        };
    }

    /// <summary>Returns the same ids, with at most <paramref name="reach"/> fingerprints before them.</summary>
    internal RecentOperations WithReach(int reach) => reach == Reach ? this : new(Ids, Rounds)
    {
        Fingerprints = Latest(Fingerprints, reach),
        Reach = reach,
        Finalized = Finalized,
    };

    /// <summary>Returns the same ids, with more finalized operations.</summary>
    /// <param name="finalized">The operations to add.</param>
    /// <param name="version">The version that the latest id made.</param>
    /// <param name="most">
    /// The greatest number of finalized operations. If there are more, fewer fingerprints are kept, so that the oldest
    /// finalized operations are not needed any more.
    /// </param>
    internal RecentOperations WithFinalized(ImmutableArray<FinalizedOperation> finalized, long version, int most)
    {
        // Sorted by version. The ids alone never need too many finalized operations: see Proposal.
        ImmutableArray<FinalizedOperation> all = [.. Finalized, .. finalized];
        var oldestShown = all.Length <= most
            ? version - Shown
            : Math.Max(version - Shown, Math.Min(all[^(most + 1)].Version + 1, version - Ids.Length));
        return new RecentOperations(Ids, Rounds)
        {
            Fingerprints = Latest(Fingerprints, (int)(version - Ids.Length - oldestShown)),
            Reach = Reach,
            Finalized = [.. all.Where(one => one.Version >= oldestShown)],
        };
    }

    /// <summary>
    /// How many fingerprints to keep for callers whose position is so many changes old: twice as many, so that they
    /// suffice for a while; 0 if the position is too old.
    /// </summary>
    internal static int ReachFor(long changes) =>
        changes is < 0 or > ReachMax ? 0 : (int)Math.Min(ReachMax, 2 * changes);

    /// <summary>True if one of the latest changes may be this operation, although its id is not shown.</summary>
    /// <param name="id">The operation.</param>
    /// <param name="changes">How many of the latest changes to check; at most <see cref="Shown"/>.</param>
    internal bool MayHide(OperationId id, long changes) =>
        changes > Ids.Length && Fingerprints.AsSpan()[^(int)(changes - Ids.Length)..].Contains(id.Fingerprint);

    /// <summary>How many operations were finalized at this version or later.</summary>
    internal int FinalizedSince(long version) => Finalized.Count(one => one.Version >= version);

    /// <summary>Returns the latest fingerprints, after those of the oldest ids were added.</summary>
    private ImmutableArray<ushort> FingerprintsWith(int oldestIds)
    {
        var added = Math.Min(oldestIds, Reach);
        var kept = Math.Min(Fingerprints.Length, Reach - added);
        if (kept + added == 0)
        {
            return [];
        }

        var fingerprints = ImmutableArray.CreateBuilder<ushort>(kept + added);
        fingerprints.AddRange(Fingerprints.AsSpan()[^kept..]);
        foreach (var id in Ids.AsSpan()[(oldestIds - added)..oldestIds])
        {
            fingerprints.Add(id.Fingerprint);
        }

        return fingerprints.MoveToImmutable();
    }

    private static ImmutableArray<ushort> Latest(ImmutableArray<ushort> fingerprints, int most) =>
        fingerprints.Length <= most ? fingerprints : [.. fingerprints.AsSpan()[^most..]];

    /// <summary>
    /// How many changes ago an operation was applied: 0 for the latest change; null if its id is not shown.
    /// </summary>
    public int? Age(OperationId id)
    {
        var index = Ids.LastIndexOf(id);
        return index < 0 ? null : Ids.Length - 1 - index;
    }

    /// <summary>True if another request with the same operation name was applied or finalized.</summary>
    internal bool Contradict(OperationId id) =>
        id.TellsRequest
        && (Ids.Any(id.Contradicts) || Finalized.Any(one => id.Contradicts(one.Id)));

    /// <summary>Finds how an operation was finalized; null if it was not.</summary>
    public FinalizedOperation? FindFinalized(OperationId id)
    {
        foreach (var finalized in Finalized)
        {
            if (finalized.Id == id)
            {
                return finalized;
            }
        }

        return null;
    }
}
