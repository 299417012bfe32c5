using CasPaxos.Changes;
using CasPaxos.Coordination.Watches;
using CasPaxos.Locks;

namespace CasPaxos.Coordination.Sessions;

/// <summary>
/// Locks that their holders renew by explicit calls, in any process. Each lease has a session of its own, whose id is
/// also the id of the lease.
/// </summary>
internal sealed class Leases(WatchHub hub, SessionObserver observer, Func<SessionRecord, Session> newSession)
{
    private readonly ProcessContext _process = hub.Process;

    /// <returns>Null if others had the lock until the wait was over.</returns>
    public async Task<(string Id, FencingToken? Token)?> TryAcquireAsync(
        string name, SessionRecord terms, LockOptions options, TimeSpan wait, CancellationToken stop)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(terms.Duration, CoordinationOptions.DurationMin, "duration");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(terms.Duration, CoordinationOptions.DurationMax, "duration");
        var (session, handle) = (default(Session), default(LockHandle));
        try
        {
            handle = await new Acquisition(hub, observer, name, options).RunAsync(
                () => session?.TryClaim() ?? (session = newSession(terms with { Lock = name })).TryClaim()!,
                wait,
                stop);
            return handle is null ? null : (session!.Id, handle.IsExclusive ? handle.Token : null);
        }
        finally
        {
            session?.Detach();
            await (handle is null && session is not null ? session.CloseAsync() : Task.CompletedTask);
        }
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
        var (_, refusal) = await _process.DecideAsync(CoordinationKeys.OfLock(name), leave, stop);
        await _process.DecideAsync(key, new Change.Delete(null), stop);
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
            (state, var refusal) = await _process.DecideAsync(key, swap, stop);
            if (refusal is null)
            {
                return next;
            }
        }

        return null;
    }

    private async Task<IEnumerable<LockEntry>> FindEntriesAsync(string name, string id, CancellationToken stop) =>
        LockQueue.Read(await _process.ReadAsync(CoordinationKeys.OfLock(name), stop))
            .Where(entry => entry.Session == id);
}
