using CasPaxos.Coordination;
using CasPaxos.Locks;
using CasPaxos.Records;

namespace CasPaxos.Simulation.Coordinating;

/// <summary>Compares what processes were told with the records that were chosen (rules 26 to 29).</summary>
internal sealed class CoordinationJudge
{
    private readonly Dictionary<RegisterKey, SortedList<long, RegisterRecord>> _chosen = [];
    private readonly SortedList<long, long> _tokensByVersion = [];
    private readonly HashSet<OperationId> _applied = [];
    private readonly HashSet<FencingToken> _tokens = [];
    private readonly HashSet<FencingToken> _grantedToEnded = [];
    private readonly List<(LockHandle Handle, int HoldersMax, SimulatedProcess Process)> _holders = [];
    private readonly Dictionary<string, Func<bool>> _leases = [];

    /// <summary>The first violation; null if there is none.</summary>
    public string? Violation { get; private set; }

    /// <summary>True after a forced release. Two processes may then believe that they hold a lock.</summary>
    public bool HasOperator { get; set; }

    public long Acquisitions { get; private set; }

    public long FencedOut { get; private set; }

    public long Deliveries { get; private set; }

    public void Require(bool holds, string violation) => Violation ??= holds ? null : violation;

    public RegisterRecord Latest(RegisterKey key) => History(key).Values[^1];

    public void TakeChosen(RegisterKey key, RegisterRecord record)
    {
        var before = Latest(key);
        if (record.CreationId == Guid.Empty || !History(key).TryAdd(record.Version, record) || Latest(key) == before)
        {
            return;
        }

        var isSession = key.Text.StartsWith(CoordinationKeys.Sessions, StringComparison.Ordinal);
        Require(!isSession || record.IsTombstone || !HasEnded(before), "an ended session has returned");
        var believes = isSession && record.IsTombstone && _holders.Exists(one => !one.Process.WasSuspended
            && key.Text.EndsWith(one.Handle.SessionId, StringComparison.Ordinal) && one.Handle.IsHeld);
        believes |= record.IsTombstone && _leases.GetValueOrDefault(key.Text)?.Invoke() == true;
        Require(HasOperator || !believes, "a session was ended while its owner believed in it");
        if (key.Text.StartsWith(CoordinationKeys.Locks, StringComparison.Ordinal))
        {
            TakeQueue(
                key.Text[CoordinationKeys.Locks.Length..], LockQueue.Read(before.View), LockQueue.Read(record.View));
        }
    }

    /// <summary>Judges the changes with a token, which all go to one register.</summary>
    public Outcome TakeOutcome(Operation operation, Outcome outcome)
    {
        if (operation.Token is { } token && outcome is Outcome.Applied { ETag: { IsAbsent: false } etag })
        {
            _applied.Add(operation.Id);
            _tokensByVersion[etag.Version] = token.Number;
            Require(
                _tokensByVersion.Values.Order().SequenceEqual(_tokensByVersion.Values),
                "a smaller token was applied after a greater one");
        }

        if (outcome is Outcome.Refused { Reason: RefusalReason.Fenced })
        {
            FencedOut++;
            Require(!_applied.Contains(operation.Id), "the retry of an applied change was refused");
            Require(
                operation.Token is null || _tokens.Any(other =>
                    other.LockName == operation.Token.LockName && other.Number > operation.Token.Number),
                "the latest token was refused");
        }

        return outcome;
    }

    public void TakeHandle(LockHandle handle, int holdersMax, SimulatedProcess process)
    {
        Acquisitions++;
        Require(!handle.IsExclusive || _tokens.Add(handle.Token), "a token was given twice");
        Require(!handle.IsExclusive || !_grantedToEnded.Contains(handle.Token), "a waiter won after its session's end");
        _holders.Add((handle, holdersMax, process));
        _holders.RemoveAll(static one => one.Process.WasSuspended || !one.Handle.IsHeld);
        var together = _holders.FindAll(one => one.Handle.Name == handle.Name);
        Require(HasOperator || together.TrueForAll(one => together.Count <= one.HoldersMax), "too many holders");
    }

    /// <summary>Notes that a lease was acquired or renewed, and how to ask whether its holder relies on it.</summary>
    public void TakeLease(string id, Func<bool> believes) => _leases[CoordinationKeys.Sessions + id] = believes;

    /// <summary>Judges an event.</summary>
    /// <param name="next">The event.</param>
    /// <param name="reached">The oldest record that explains the watcher's last event; null if there was none.</param>
    /// <returns>The oldest record that explains this one.</returns>
    public RegisterRecord? TakeEvent(WatchEvent.Changed next, RegisterRecord? reached)
    {
        Deliveries++;
        Require(next.State.ETag != reached?.View.ETag, "a watch repeated a state");
        var found = History(next.Key).Values.FirstOrDefault(record => !(record.Version <= reached?.Version)
            && (record.View.ETag == next.State.ETag || (!next.State.Exists && Hides(record, reached))));
        Require(
            found is not null || IsInsideRound(next, reached), "a watch went back, or delivered what was not chosen");
        return found?.View.ETag == next.State.ETag ? found : RegisterRecord.None with
        {
            Version = next.State.Exists ? next.State.ETag.Version : reached?.Version + 1 ?? 0,
            CreationId = next.State.ETag.CreationId,
            IsTombstone = !next.State.Exists,
        };
    }

    /// <summary>One round can combine a deletion, a read and a creation.</summary>
    private static bool Hides(RegisterRecord record, RegisterRecord? reached) =>
        record.CreationId != reached?.CreationId;

    private static bool HasEnded(RegisterRecord session) => session is { IsTombstone: true, Version: > 0 };

    /// <summary>A read that shares a round with changes may see a state that has no record of its own.</summary>
    private bool IsInsideRound(WatchEvent.Changed next, RegisterRecord? reached) =>
        next.State.ETag.Version is var version && version > (reached?.Version ?? 0)
        && version < Latest(next.Key).Version && !History(next.Key).ContainsKey(version);

    private void TakeQueue(string name, IReadOnlyList<LockEntry> before, IReadOnlyList<LockEntry> after)
    {
        var stayed = before.Where(old => after.Any(entry => entry.Id == old.Id)).ToList();
        Require(
            stayed.Zip(after).All(static pair => pair.First.Id == pair.Second.Id)
                && after.SkipWhile(static entry => entry.GrantedAt is not null)
                    .All(static one => one.GrantedAt is null),
            "a waiter was passed");
        foreach (var (old, entry) in stayed.Zip(after))
        {
            Require(old.GrantedAt is null || old.GrantedAt == entry.GrantedAt, "the token of a holder has changed");
            if (old.GrantedAt is null && entry.GrantedAt is { } number
                && HasEnded(Latest(new RegisterKey(CoordinationKeys.Sessions + entry.Session))))
            {
                _grantedToEnded.Add(new FencingToken(name, number));
            }
        }
    }

    private SortedList<long, RegisterRecord> History(RegisterKey key) =>
        _chosen[key] = _chosen.GetValueOrDefault(key) ?? new() { [0] = RegisterRecord.None };
}
