using CasPaxos.Changes;
using CasPaxos.Locks;

namespace CasPaxos.Coordination.Sessions;

/// <summary>
/// Locks that their holders renew by explicit calls, in any process. Each lease has a session of its own, whose id is
/// also the id of the lease.
/// </summary>
/// <param name="context">The locks of the coordinator.</param>
/// <param name="waitingDuration">
/// The longest duration of a session whose lease is not granted yet. If this process dies, its entry blocks the lock
/// for so long, and not for the duration of a lease that nobody has got.
/// </param>
/// <param name="newSession">Makes a session.</param>
internal sealed class Leases(LockContext context, TimeSpan waitingDuration, Func<SessionRecord, Session> newSession)
{
    private readonly ProcessContext _process = context.Process;

    /// <returns>Null if others had the lock until the wait was over.</returns>
    public async Task<(string Id, FencingToken? Token)?> TryAcquireAsync(
        string name, SessionRecord terms, LockOptions options, TimeSpan wait, CancellationToken stop)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(terms.Duration, CoordinationOptions.DurationMin, "duration");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(terms.Duration, CoordinationOptions.DurationMax, "duration");
        var waiting = terms with { Lock = name, Duration = TimeSpans.Min(terms.Duration, waitingDuration) };
        var (session, isGranted, endsAt) = (default(Session), false, TimeSpan.Zero);
        try
        {
            var waiter = new LocalQueue.Waiter(options, sharesSession: false, _process.Time);
            if (await new Acquisition(context, name, waiter, NewClaim).RunAsync(wait, stop) is not { } handle)
            {
                return null;
            }

            endsAt = _process.Now + terms.Duration;
            isGranted = session!.Detach() && (waiting.Duration == terms.Duration
                || await UpdateAsync(session.Id, old => old with { Duration = terms.Duration }, stop) is not null);
            return isGranted ? (session.Id, handle.IsExclusive ? handle.Token : null)
                : throw _process.Registers.ToException(
                    CoordinationKeys.OfLock(name), new Outcome.Unavailable("The lease ended before it was granted."));
        }
        finally
        {
            await (session is null || isGranted ? Task.CompletedTask
                : _process.CleanUpAsync(() => EndAsync(session, endsAt)));
        }

        Claim NewClaim() => session?.TryClaim() ?? (session = newSession(waiting)).TryClaim()!;
    }

    /// <returns>False if the lease is lost.</returns>
    public async Task<bool> RenewAsync(string name, string id, CancellationToken stop) =>
        await UpdateAsync(id, record => record.Lock == name ? record : null, stop) is { } renewed
        && (await FindEntriesAsync(name, id, stop)).Any(
            entry => entry.GrantedAt is not null && !renewed.Withdrawn.Contains(entry.Id));

    /// <returns>False if the lease was already lost or released.</returns>
    public async Task<bool> ReleaseAsync(string name, string id, CancellationToken stop)
    {
        var key = SessionRecord.KeyOf(id);
        if (SessionRecord.TryRead(await _process.ReadAsync(key, stop))?.Lock != name)
        {
            return false; // The right to one lock must not end the sessions of others.
        }

        var leave = LockQueue.Leave((await FindEntriesAsync(name, id, stop)).Select(static entry => entry.Id));
        var (_, refusal) = await _process.ExecuteOrThrowAsync(CoordinationKeys.OfLock(name), leave, stop);
        await _process.ExecuteOrThrowAsync(key, new Change.Delete(null), stop);
        return refusal is null;
    }

    /// <summary>Rewrites the record of a session.</summary>
    /// <returns>The new record; null if the session has ended, or if <paramref name="update"/> returns null.</returns>
    public async Task<SessionRecord?> UpdateAsync(
        string id, Func<SessionRecord, SessionRecord?> update, CancellationToken stop)
    {
        var key = SessionRecord.KeyOf(id);
        var state = await _process.ReadAsync(key, stop);
        while (SessionRecord.TryRead(state) is { } record && update(record) is { } next)
        {
            var swap = new Change.CompareAndSwap(state.ETag, next.Encode());
            (state, var refusal) = await _process.ExecuteOrThrowAsync(key, swap, stop);
            if (refusal is null)
            {
                return next;
            }
        }

        return null;
    }

    /// <summary>Ends the session of a lease that nobody has got. Keeps trying if it may be extended.</summary>
    private async Task EndAsync(Session session, TimeSpan until)
    {
        session.Detach();
        do
        {
            try
            {
                await _process.ExecuteOrThrowAsync(SessionRecord.KeyOf(session.Id), new Change.Delete(null), default);
                return;
            }
            catch (Exception failure) when (ProcessContext.IsTransient(failure))
            {
                await _process.PauseAsync(10 * ProcessContext.RetryDelay, context.Closed);
            }
        }
        while (_process.Now < until && !context.Closed.IsCancellationRequested);
    }

    private async Task<IEnumerable<LockEntry>> FindEntriesAsync(string name, string id, CancellationToken stop) =>
        LockQueue.Read(await _process.ReadAsync(CoordinationKeys.OfLock(name), stop))
            .Where(entry => entry.Session == id);
}
