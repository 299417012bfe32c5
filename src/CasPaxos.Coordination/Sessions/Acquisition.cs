using CasPaxos.Coordination.Watches;
using CasPaxos.Locks;

namespace CasPaxos.Coordination.Sessions;

/// <summary>One call that acquires a lock (rule 28). Each of its attempts has a new entry in the queue.</summary>
internal sealed class Acquisition(WatchHub hub, SessionObserver observer, string name, LockOptions options)
{
    /// <summary>Attempts after the wait. One is not enough, since it may find and remove dead holders.</summary>
    private const int LateAttemptsMax = 8;

    private readonly ProcessContext _process = hub.Process;
    private readonly RegisterKey _key = CoordinationKeys.OfLock(name);
    private TimeSpan _deadline;
    private bool _isBusy;
    private bool _hasFoundDead;

    /// <summary>What is known about the entry of an attempt.</summary>
    private enum Joined
    {
        No,
        Yes,

        /// <summary>The entry may arrive at any later time, even after its removal.</summary>
        Unknown,
    }

    /// <summary>Removes an entry. If that is not certain, the session withdraws it. Does not throw.</summary>
    /// <returns>False if the entry was not in the queue.</returns>
    public static async Task<bool> LeaveAsync(ProcessContext process, RegisterKey key, Claim claim)
    {
        var leaving = process.DecideAsync(key, LockQueue.Leave([claim.Id]), CancellationToken.None);
        await ((Task)leaving).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var refusal = leaving.IsCompletedSuccessfully ? (await leaving).Refusal : RefusalReason.Custom;
        claim.Session.Drop(claim.Id, mayRemain: refusal is not (null or RefusalReason.Absent));
        return refusal != RefusalReason.Absent;
    }

    /// <returns>Null if others had the lock until the wait was over.</returns>
    public async Task<LockHandle?> RunAsync(Func<Claim> newClaim, TimeSpan wait, CancellationToken stop)
    {
        options.Validate();
        var isEndless = wait == Timeout.InfiniteTimeSpan || wait > TimeSpan.MaxValue / 2;
        ArgumentOutOfRangeException.ThrowIfLessThan(isEndless ? default : wait, TimeSpan.Zero, nameof(wait));
        var began = _process.Now;
        _deadline = isEndless ? TimeSpan.MaxValue : began + wait;
        for (var late = 0; late < LateAttemptsMax;)
        {
            late += _process.Now < _deadline ? 0 : 1;
            stop.ThrowIfCancellationRequested();
            try
            {
                if (await AttemptAsync(newClaim(), stop) is var handle && (handle is not null || _isBusy))
                {
                    CoordinationTelemetry.Waited.Record((_process.Now - began).TotalSeconds);
                    return handle;
                }
            }
            catch (Exception failure) when (ProcessContext.IsTransient(failure) && _process.Now < _deadline)
            {
                await _process.PauseAsync(ProcessContext.RetryDelay, stop);
            }
        }

        throw _process.Registers.ToException(
            _key, new Outcome.Unavailable("Too few slots answered in time to keep a session alive."));
    }

    private async Task<LockHandle?> AttemptAsync(Claim claim, CancellationToken stop)
    {
        var (session, joined, handle) = (claim.Session, Joined.No, default(LockHandle));
        try
        {
            await session.OpenAsync(stop);
            var entry = new LockEntry(claim.Id, session.Id, session.Record.Owner, options.HoldersMax, options.Value);
            joined = Joined.Unknown;
            var outcome = await _process.ExecuteAsync(_key, LockQueue.Join(entry, _process.Now < _deadline), stop);
            joined = outcome is Outcome.Applied ? Joined.Yes : outcome is Outcome.Unknown ? Joined.Unknown : Joined.No;
            var (state, refusal) = _process.Decided(_key, outcome);
            if (refusal is not null)
            {
                _isBusy = !await observer.EvictAsync(_key, LockQueue.Read(state), stop);
                return _isBusy && refusal == RefusalReason.TooLarge ? throw new LockQueueFullException(name) : null;
            }

            var atOnce =
                outcome is Outcome.Applied { Recovered: false } ? FindGrant(LockQueue.Read(state), claim) : null;
            var version = atOnce ?? await WaitAsync(claim, state, stop);
            return handle = version is { } granted && claim.IsValid
                ? new LockHandle(_process, name, claim, options.HoldersMax == 1 ? granted : null)
                : null;
        }
        finally
        {
            if (handle is null)
            {
                session.Drop(claim.Id, mayRemain: joined == Joined.Unknown);
                await (joined == Joined.No ? Task.CompletedTask : LeaveAsync(_process, _key, claim));
            }
        }
    }

    /// <summary>Watches the lock until it is granted. Meanwhile, checks that those in the way are alive.</summary>
    /// <returns>The version of the grant; null if the entry is gone or the wait is over.</returns>
    private async Task<long?> WaitAsync(Claim claim, Snapshot state, CancellationToken stop)
    {
        var (entries, check) = (LockQueue.Read(state), _process.Now + ProcessContext.RetryDelay);
        while (claim.IsValid && entries.Any(entry => entry.Id == claim.Id))
        {
            if (FindGrant(entries, claim) is { } version)
            {
                // The session may have been ended during the wait, while the clock of this process stood still.
                await claim.Session.RenewAsync(stop);
                return version;
            }

            if (_process.Now >= ProcessContext.Min(check, _deadline))
            {
                var hasEvicted = await TryEvictAsync(entries, claim, stop);
                _hasFoundDead |= hasEvicted;
                if (_process.Now >= _deadline)
                {
                    return null; // A last attempt without a wait tells a busy lock from a lost quorum.
                }

                var pause = ProcessContext.Min(claim.Session.Record.Margin / 2, TimeSpan.FromSeconds(1));
                check = _process.Now + (hasEvicted ? ProcessContext.RetryDelay / 10 : pause);
            }

            if (await NextAsync(state, ProcessContext.Min(check, _deadline), stop) is { } next)
            {
                (state, entries) = (next, LockQueue.Read(next));
            }
        }

        return null;
    }

    private async Task<Snapshot?> NextAsync(Snapshot seen, TimeSpan deadline, CancellationToken stop)
    {
        try
        {
            return (await hub.NextAsync(_key, seen.ETag, deadline, stop))?.State;
        }
        catch (WatchLimitException)
        {
            await _process.PauseAsync(deadline - _process.Now, stop); // Too many watches must not stop locks.
            return await _process.ReadAsync(_key, stop);
        }
    }

    /// <summary>
    /// The first waiter checks the holders. Each other one checks only the waiter before it, until it has found a dead
    /// one. Many may have died together, and their times must then run at once.
    /// </summary>
    private async Task<bool> TryEvictAsync(IReadOnlyList<LockEntry> entries, Claim claim, CancellationToken stop)
    {
        var ahead = entries.TakeWhile(entry => entry.Id != claim.Id).ToList();
        var blockers = !_hasFoundDead && ahead is [.., { GrantedAt: null } waiter] ? [waiter] : ahead;
        try
        {
            return await observer.EvictAsync(_key, blockers.Where(entry => !claim.Session.Has(entry.Id)), stop);
        }
        catch (Exception failure) when (ProcessContext.IsTransient(failure))
        {
            return false; // The waiter keeps its place.
        }
    }

    private static long? FindGrant(IReadOnlyList<LockEntry> entries, Claim claim) =>
        entries.FirstOrDefault(entry => entry.Id == claim.Id)?.GrantedAt;
}
