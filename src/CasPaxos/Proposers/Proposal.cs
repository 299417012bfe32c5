using CasPaxos.Changes;
using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>The answer to one operation. It is valid if the record of the proposal is chosen.</summary>
/// <param name="Pending">The operation.</param>
/// <param name="Outcome">The answer.</param>
/// <param name="AppliedSince">
/// The position of the register before the operation, if the record contains the operation: this proposal applied it,
/// or an earlier one did.
/// </param>
internal sealed record ProposedOutcome(PendingOperation Pending, Outcome Outcome, Position? AppliedSince);

/// <summary>
/// The result of applying operations to a record, one after the other. No part of it is valid before it is chosen.
/// </summary>
internal sealed class Proposal
{
    private const string Overtaken =
        "The register has changed so often that it no longer shows whether this operation was applied.";

    private const string TooEarly =
        "The replicas that answered hold an earlier state of the register than the one on which the " +
        "operation is based.";

    private readonly List<(OperationId Id, ETag ETag, bool Created)> _applied = [];
    private readonly List<FinalizedOperation> _finalized = [];
    private readonly List<ProposedOutcome> _outcomes = [];
    private readonly int _idsMin;
    private readonly RegisterRecord _base;
    private readonly Ballot _ballot;
    private RegisterRecord _current;
    private int _reach;
    private bool _hasOtherWriters; // An applied operation does not claim to be of the sole writer.

    private Proposal(RegisterRecord current, int idsMin, Ballot ballot)
    {
        _base = _current = current;
        _idsMin = idsMin;
        _ballot = ballot;
    }

    /// <summary>True if a quorum has answered, but its record cannot tell. A further retry is then no help.</summary>
    /// <remarks>Released silos send only the reason, so its words must stay.</remarks>
    public static bool IsBeyondRecord(Outcome.Unknown outcome) => outcome.Reason is Overtaken or TooEarly;

    /// <summary>The new record, with the ids of the operations that changed it.</summary>
    public RegisterRecord Record { get; private set; } = RegisterRecord.None;

    /// <summary>The position of the register before the operations.</summary>
    public Position Base => _base.Position;

    /// <summary>The answers, which are valid if <see cref="Record"/> is chosen.</summary>
    public IReadOnlyList<ProposedOutcome> Outcomes => _outcomes;

    /// <summary>
    /// True if an accept must be chosen before the answers are valid. Every change needs one. So does the answer that
    /// an operation was not applied, if an earlier accept may still apply it: only a newer chosen ballot rules that
    /// out.
    /// </summary>
    public bool NeedsAccept { get; private set; }

    /// <summary>
    /// True if the proposal answers a sealed read. It then needs an accept, unless all slots have promised and agree
    /// (rule 20).
    /// </summary>
    public bool Seals { get; private set; }

    /// <param name="current">The record to which the operations are applied.</param>
    /// <param name="operations">
    /// The operations, in the order in which to apply them. Operations that are already answered are skipped.
    /// </param>
    /// <param name="catalog">The available changes.</param>
    /// <param name="recentIdsMin">How many ids to keep at least.</param>
    /// <param name="ballot">The ballot of the accept; zero if no accept may follow.</param>
    /// <param name="contestedIds">How many ids to keep for competing proposers, if that is more.</param>
    public static Proposal Build(
        RegisterRecord current,
        IEnumerable<PendingOperation> operations,
        ChangeCatalog catalog,
        int recentIdsMin = RecentOperations.IdsMin,
        Ballot ballot = default,
        int contestedIds = 0)
    {
        var proposal = new Proposal(current, recentIdsMin, ballot);
        foreach (var pending in operations)
        {
            if (!pending.Answered)
            {
                proposal.Add(pending, catalog);
            }
        }

        var keepsFewIds = proposal._applied.Count > 0 && !proposal._hasOtherWriters && contestedIds == 0;
        proposal.Record = proposal._current.Remember(
            [.. proposal._applied.Select(applied => applied.Id)],
            [.. proposal._finalized],
            Math.Max(recentIdsMin, contestedIds),
            proposal._reach,
            keepsFewIds);
        Invariant.Require(
            proposal.Record.Version - current.Version == proposal._applied.Count,
            "each change raises the version by one");
        return proposal;
    }

    private void Add(PendingOperation pending, ChangeCatalog catalog)
    {
        var id = pending.Operation.Id;
        var earlier = _applied.FindIndex(applied => applied.Id == id);
        if (earlier >= 0)
        {
            Recovered(pending, _applied[earlier].ETag, since: Base, _applied[earlier].Created);
        }
        else if (_base.Recent.Age(id) is { } age)
        {
            var version = _base.Version - age;
            var etag = version >= _base.CreationVersion ? new ETag(_base.CreationId, version) : ETag.Absent;

            // The position before version 1 has no creation id.
            Recovered(
                pending,
                etag,
                since: version > 1 ? new ETag(_base.CreationId, version - 1) : ETag.Absent,
                created: !etag.IsAbsent && version == _base.CreationVersion);
        }
        else if (FindFinalized(id) is { } finalized)
        {
            AnswerFinalized(pending, finalized);
        }
        else if (pending.MayAlreadyBeIn(_base))
        {
            // A request may be hidden, because its id is no longer shown: another request, or this one if it is in
            // doubt.
            ShowMore(pending.Operation);
            var reason = _base.Version < pending.EarliestPosition?.Version ? TooEarly : Overtaken;
            Answer(pending, pending.InDoubtSince is { } since
                ? new Outcome.Unknown(id, since, reason)
                : new Outcome.Unavailable(reason, Overtaken: true));
        }
        else if (_base.Recent.Contradict(id) || _applied.Exists(applied => id.Contradicts(applied.Id)))
        {
            // Finalized like any refusal, because the record does not show the other request forever.
            NeedsAccept |= pending.InDoubtSince is not null;
            Stay(pending, RefusalReason.IdReused);
        }
        else
        {
            ExpireIfDue(pending.Operation.Clock);
            Apply(pending, catalog);
        }
    }

    /// <summary>The record that is replaced decides, so no later write can be deleted (rule E8).</summary>
    private void ExpireIfDue(ClockReading? clock)
    {
        if (LifetimeRules.IsDue(_current.Lifetime, clock))
        {
            NeedsAccept = true;
            _hasOtherWriters = true;
            _current = Next(new ChangeResult.Delete(), _current.Fence, lifetime: null);
            _applied.Add((new OperationId(CreationIds.Of(_ballot, _applied.Count)), _current.ETag, Created: false));
        }
    }

    private void Recovered(PendingOperation pending, ETag etag, Position since, bool created) => _outcomes.Add(
        new ProposedOutcome(pending, Applied(etag, isRecovered: true, created: created), since));

    private Outcome.Applied Applied(ETag etag, bool isRecovered = false, bool isFinal = true, bool created = false) =>
        new(etag, _current.View, isRecovered, isFinal, created)
        {
            Position = _current.Position,
            Fence = _current.Fence,
            Lifetime = _current.Lifetime,
        };

    private void AnswerFinalized(PendingOperation pending, FinalizedOperation finalized) => Answer(
        pending,
        finalized.Refusal is { } reason
            ? new Outcome.Refused(reason, _current.View, Recovered: true)
            : Applied(ETag.Absent, isRecovered: true));

    private FinalizedOperation? FindFinalized(OperationId id)
    {
        var earlier = _finalized.FindIndex(one => one.Id == id);
        return earlier >= 0 ? _finalized[earlier] : _base.Recent.FindFinalized(id);
    }

    private void Answer(PendingOperation pending, Outcome outcome) =>
        _outcomes.Add(new ProposedOutcome(pending, outcome, AppliedSince: null));

    private void Apply(PendingOperation pending, ChangeCatalog catalog)
    {
        var operation = pending.Operation;
        NeedsAccept |= pending.InDoubtSince is not null;
        Seals |= operation.Change is Change.SealedRead;
        if (!operation.Change.IsRead && _current.Fence?.Admits(operation.Token) == false)
        {
            Stay(pending, RefusalReason.Fenced); // Only here, after a retry has looked for its own id (rule 26).
            return;
        }

        ChangeResult result;
        try
        {
            result = catalog.Evaluate(operation.Change, _current.View);
        }
#pragma warning disable CA1031 // The caller gets whatever the application's function throws (rule 14).
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Answer(pending, new Outcome.Faulted(exception));
            return;
        }

        if (result is ChangeResult.Write or ChangeResult.Delete)
        {
            NeedsAccept = true;
            var created = _current.IsTombstone && result is ChangeResult.Write;
            var lifetime = result is ChangeResult.Write
                ? LifetimeRules.After(operation.Change, _current.Lifetime, operation.Lifetime)
                : null;
            _current = Next(result, fence: operation.Change is Change.Unfence ? null : operation.Token, lifetime);
            _hasOtherWriters |= !operation.IsSoleWriter;
            _applied.Add((operation.Id, _current.ETag, created));
            _outcomes.Add(new ProposedOutcome(pending, Applied(_current.ETag, created: created), Base));
        }
        else
        {
            Stay(pending, (result as ChangeResult.Refuse)?.Reason);
        }
    }

    /// <summary>
    /// Answers an operation that changes nothing. A request that a paused silo holds may arrive later, when the change
    /// fits. So a retry is finalized: the record says that the operation is over. If that is not possible, the answer
    /// holds only for this request.
    /// </summary>
    private void Stay(PendingOperation pending, RefusalReason? reason)
    {
        var isFinal = NeverFits(pending.Operation.Change)
            || (pending.Operation.RetryPosition is not null && TryFinalize(pending.Operation, reason));
        Answer(
            pending,
            reason is { } refusal
                ? new Outcome.Refused(refusal, _current.View, Final: isFinal)
                : Applied(_current.View.ETag, isFinal: isFinal));
    }

    /// <summary>
    /// True if no request can change anything from now on: the change is a read, or it expects an ETag that never
    /// returns (rule 17). An expected ETag of a later version may still come to exist.
    /// </summary>
    private bool NeverFits(Change change)
    {
        ETag? expected = change switch
        {
            Change.CompareAndSwap swap => swap.Expected,
            Change.Delete delete => delete.Expected,
            _ => null,
        };
        var current = _current.View.ETag;
        return change.IsRead
            || (expected is { IsAbsent: false } gone
                && (gone.CreationId != current.CreationId || gone.Version < current.Version));
    }

    /// <summary>
    /// Finalizes an operation if the record has room. If this record is a tombstone and is erased later, it leaves a
    /// version floor above its own version. Every other request then finds that the register no longer shows its
    /// result.
    /// </summary>
    private bool TryFinalize(Operation operation, RefusalReason? reason)
    {
        if (_base.Recent.FinalizedSince(_base.Version - _base.Recent.Ids.Length) + _finalized.Count >= _idsMin)
        {
            return false; // Older finalized operations do not count, because they can be dropped.
        }

        if (LifetimeEntry.Read(operation.Id) is not null)
        {
            return false; // A caller that the fence refuses could otherwise make the register expire.
        }

        RefusalReason? stored = reason is { } any && !Enum.IsDefined(any) ? RefusalReason.Custom : reason;
        _finalized.Add(new FinalizedOperation(operation.Id, _current.Version, stored));
        return true;
    }

    /// <summary>
    /// Makes the record show more changes, so that a request from an equally old position can be judged. This is done
    /// for a request that was overtaken twice, but not for one whose caller was only away for a long time. A register
    /// that has never dropped an id has no more changes to show.
    /// </summary>
    private void ShowMore(Operation operation)
    {
        if (operation is { Overtaken: true, FirstPosition: { } since }
            && _base.Recent.Rounds.Length >= RecentOperations.RoundsMin
            && _base.Recent.Shown >= _idsMin
            && RecentOperations.ReachFor(_base.Version - since.Version) is var reach
            && reach > _base.Recent.Reach)
        {
            _reach = Math.Max(_reach, reach);
            NeedsAccept = true;
        }
    }

    private RegisterRecord Next(ChangeResult result, FencingToken? fence, Lifetime? lifetime)
    {
        var next = _current with { Version = checked(_current.Version + 1), Fence = fence, Lifetime = lifetime };
        return result switch
        {
            ChangeResult.Delete => next with { IsTombstone = true, Payload = default },
            ChangeResult.Write write when _current.IsTombstone =>
                next with
                {
                    CreationId = CreationIds.Of(_ballot, index: _applied.Count),
                    CreationVersion = next.Version,
                    IsTombstone = false,
                    Payload = write.Payload,
                },
            ChangeResult.Write write => next with { Payload = write.Payload },
            ChangeResult.Keep or ChangeResult.Refuse => throw new System.Diagnostics.UnreachableException(),
        };
    }
}
