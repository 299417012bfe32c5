namespace CasPaxos.Orleans.Guarding;

/// <summary>A new state that a transaction has stored before its outcome is known.</summary>
/// <param name="Number">The sequence number of the state.</param>
/// <param name="Id">The transaction.</param>
/// <param name="Time">Its timestamp.</param>
/// <param name="IsOwn">True if this state coordinates the transaction. The same write then commits it.</param>
internal readonly record struct PrepareRecord(long Number, Guid Id, DateTime Time, bool IsOwn);

/// <summary>What a participant does after Orleans has handled a <c>Confirm</c>.</summary>
internal enum Confirmation
{
    /// <summary>Fail the call, so that the coordinator keeps its decision.</summary>
    Refuse,

    /// <summary>Rewrite the stored record, and acknowledge if that succeeds.</summary>
    Rewrite,

    /// <summary>Let the coordinator delete its decision.</summary>
    Acknowledge,
}

/// <summary>
/// What one activation knows of one transactional state, and the rules T1 to T9 that follow from it. It has no I/O and
/// no clock.
/// </summary>
internal sealed class TransactionLedger
{
    private readonly List<(PrepareRecord Record, bool WasLoaded)> _prepared = [];
    private readonly Dictionary<DateTime, Guid> _claims = [];
    private readonly List<Guid> _committing = [];
    private readonly List<Guid> _confirming = [];
    private ICollection<Guid> _committed = [];
    private DateTime _storedTime;
    private DateTime _decidedTime;
    private bool _wasRead;

    /// <summary>T1: false from a failed write, or the start of a read, until a read has succeeded.</summary>
    public bool MayWrite { get; private set; }

    /// <summary>T1: true if the activation must end. It reads and writes no more.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>
    /// T3: true while a loaded prepare record is stored. Orleans does not use its number again, so a write that cancels
    /// it and prepares the next number would leave it in front of a record that votes.
    /// </summary>
    public bool IsRecovering => _prepared.Exists(static one => one.WasLoaded);

    /// <summary>T9: the transaction of the first stored prepare record; null if there is none.</summary>
    public Guid? Oldest => _prepared is [] ? null : _prepared.MinBy(static one => one.Record.Number).Record.Id;

    /// <summary>
    /// T2: leaves out each record that is older than one with a lower number. It was aborted before that one was made.
    /// Orleans would load it first, and its <c>Cancel</c> would abort the others.
    /// </summary>
    /// <param name="records">In the order of their numbers.</param>
    /// <param name="timeOf">Returns the timestamp of a record.</param>
    public static List<T> WithoutAborted<T>(IEnumerable<T> records, Func<T, DateTime> timeOf)
    {
        var live = new List<T>();
        foreach (var record in records)
        {
            if (live is [] || timeOf(record) >= timeOf(live[^1]))
            {
                live.Add(record);
            }
        }

        return live;
    }

    /// <summary>True while the prepare record of a transaction is stored.</summary>
    public bool IsPrepared(Guid id) => _prepared.Exists(one => one.Record.Id == id);

    public void BeginRead() => MayWrite = false;

    /// <param name="prepared">The prepare records that Orleans gets.</param>
    /// <param name="time">The stored timestamp.</param>
    /// <param name="committed">The transactions that have a commit record.</param>
    public void EndRead(IEnumerable<PrepareRecord> prepared, DateTime time, ICollection<Guid> committed)
    {
        (MayWrite, _wasRead) = (true, true);
        _prepared.Clear();
        _prepared.AddRange(prepared.Select(static record => (record, true)));
        SetStored(time, committed);
    }

    /// <summary>
    /// T1: after a failed reload, each waiting call would load the prepare records again. A failed first read fails the
    /// activation anyway, and then the caller gets its error.
    /// </summary>
    public void FailRead() => HasEnded |= _wasRead;

    /// <summary>Call it in the turn in which Orleans asks for the write.</summary>
    public void BeginWrite(IEnumerable<PrepareRecord> added)
    {
        foreach (var record in added)
        {
            if (record.IsOwn && record.Time > _decidedTime)
            {
                _decidedTime = record.Time;
            }
        }
    }

    /// <summary>
    /// Applies a write as Orleans' storage does: first the abort, then the new records, then the commit.
    /// </summary>
    public void EndWrite(
        List<PrepareRecord> added, long? commitUpTo, long? abortAfter, DateTime time, ICollection<Guid> committed)
    {
        _prepared.RemoveAll(one =>
            one.Record.Number > abortAfter || added.Exists(other => other.Number == one.Record.Number));
        _prepared.AddRange(added.Select(static record => (record, false)));
        _prepared.RemoveAll(one => one.Record.Number <= commitUpTo);
        SetStored(time, committed);
    }

    /// <summary>T1: Orleans reads again after its own write has failed, but knows nothing of a rewrite.</summary>
    public void FailWrite(bool isRewrite)
    {
        MayWrite = false;
        HasEnded |= isRewrite;
    }

    /// <summary>
    /// T4: true if the participant that asks will hear of the outcome anyway. Otherwise the answer may be "aborted", so
    /// no activation must be able to commit the transaction afterwards.
    /// </summary>
    public bool WillTell(Guid id) => _committing.Contains(id) || _committed.Contains(id);

    public void BeginCommit(Guid id) => _committing.Add(id);

    public void EndCommit(Guid id) => _committing.Remove(id);

    /// <summary>
    /// T5: only the write of a transaction's prepare record takes the stored timestamp up to that transaction's. With
    /// an earlier one, this activation may never have seen the record.
    /// </summary>
    public Confirmation JudgeConfirm(Guid id, DateTime time) =>
        IsPrepared(id) ? Confirmation.Refuse
        : _storedTime < time ? Confirmation.Rewrite
        : Confirmation.Acknowledge;

    /// <summary>
    /// T6: false if another transaction has named this timestamp. Orleans keeps early votes by timestamp alone. Each
    /// transaction that can still use such votes is later than the stored timestamp.
    /// </summary>
    public bool Claim(DateTime time, Guid id) => time <= _storedTime || _claims.TryAdd(time, id) || _claims[time] == id;

    /// <summary>
    /// T7: true if no write has tried to commit the transaction with this timestamp that is coordinated here.
    /// </summary>
    public bool IsUndecided(DateTime time) => time > _decidedTime;

    public void BeginConfirm(Guid id) => _confirming.Add(id);

    public void EndConfirm(Guid id) => _confirming.Remove(id);

    /// <summary>
    /// T8: a coordinator that has deleted its commit record answers a late <c>Ping</c> with <c>Cancel</c>. That would
    /// abort the transactions behind the confirmed one, although the same write may commit them.
    /// </summary>
    public bool MayCancel(Guid id) => !_confirming.Contains(id);

    private void SetStored(DateTime time, ICollection<Guid> committed)
    {
        (_storedTime, _committed) = (time, committed);
        foreach (var claimed in _claims.Keys)
        {
            if (claimed <= time)
            {
                _claims.Remove(claimed);
            }
        }
    }
}
