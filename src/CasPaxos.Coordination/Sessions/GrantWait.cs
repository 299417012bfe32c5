using CasPaxos.Coordination.Watches;
using CasPaxos.Locks;

namespace CasPaxos.Coordination.Sessions;

/// <summary>Watches a lock until an entry is granted. Meanwhile, checks that those in the way are alive.</summary>
internal sealed class GrantWait(LockContext context, LocalQueue queue, Attempt attempt, TimeSpan deadline)
{
    /// <summary>Without notices, the first pause between two reads, for each entry ahead.</summary>
    private static readonly TimeSpan PollMin = TimeSpan.FromMilliseconds(2);

    private readonly ProcessContext _process = context.Process;
    private readonly Claim _claim = attempt.Claim;
    private readonly TimeSpan _checkInterval =
        TimeSpans.Min(attempt.Claim.Session.Record.Margin / 2, TimeSpan.FromSeconds(1));

    private TimeSpan _changedAt = context.Process.Now;
    private bool _hasFoundDead;

    /// <summary>True if the wait was over while living others were in the way.</summary>
    public bool IsBusy { get; private set; }

    /// <returns>The version of the grant; null if the entry is gone or the wait is over.</returns>
    public async Task<long?> RunAsync(CancellationToken stop)
    {
        var entries = LockQueue.Read(attempt.State);
        var check = _process.Now + (FindTurns(entries.Count) is null ? ProcessContext.RetryDelay : _checkInterval);
        while (_claim.IsValid && entries.Any(entry => entry.Id == _claim.Id))
        {
            if (attempt.FindGrant(entries) is { } version)
            {
                // The session may have been ended during the wait, while the clock of this process stood still.
                await _claim.Session.RenewAsync(stop);
                return version;
            }

            var ahead = entries.TakeWhile(entry => entry.Id != _claim.Id).ToList();
            if (_process.Now >= TimeSpans.Min(check, deadline))
            {
                var hasEvicted = await TryEvictAsync(ahead);
                (_hasFoundDead, queue.IsBusy) = (_hasFoundDead || hasEvicted == true, hasEvicted is not null);
                if (_process.Now >= deadline)
                {
                    IsBusy = hasEvicted == false;
                    return null;
                }

                check = _process.Now + (hasEvicted == true ? ProcessContext.RetryDelay / 10 : _checkInterval);
            }

            if (await NextAsync(ahead.Count, entries.Count, TimeSpans.Min(check, deadline), stop) is { } next)
            {
                (attempt.State, entries, _changedAt) = (next, LockQueue.Read(next), _process.Now);
            }
        }

        return null;
    }

    /// <summary>
    /// In a queue that moves, a watch would wake each waiting process for each hand-over. For one that stands still, a
    /// watch needs fewer requests.
    /// </summary>
    private ITurnSource? FindTurns(int entries) =>
        entries > 2 && _process.Now - _changedAt < _checkInterval ? context.Hub.Source as ITurnSource : null;

    private async Task<Snapshot?> NextAsync(int ahead, int entries, TimeSpan until, CancellationToken stop)
    {
        // Without notices, each hand-over would take a whole interval. So a lock that moves is read more often.
        var (hub, key, now) = (context.Hub, attempt.Key, _process.Now);
        var pause = (ahead * PollMin) + ((now - _changedAt) / 2);
        var polls = !hub.Source.HasNotices && pause < hub.Interval && now + pause < until;
        try
        {
            var next = FindTurns(entries) is { } turns
                ? await turns.WaitForTurnAsync(key, attempt.State.ETag, _claim.Id, until - now, stop)
                : await hub.NextAsync(key, attempt.State.ETag, polls ? now + pause : until, stop);
            if (next is null && polls)
            {
                hub.Find(new WatchTarget(key.Text, IsPrefix: false))?.TakeGap();
            }

            return next?.State;
        }
        catch (WatchLimitException)
        {
            await _process.PauseAsync(until - _process.Now, stop); // Too many watches must not stop locks.
            return await context.Joins.RunAsync(key, () => _process.ReadAsync(key, stop), stop);
        }
    }

    /// <summary>
    /// The first waiter checks the holders. Each other one checks only the waiter before it, until it has found a dead
    /// one. Many may have died together, and their times must then run at once.
    /// </summary>
    /// <returns>Null if no quorum answered. The waiter keeps its place.</returns>
    private async Task<bool?> TryEvictAsync(List<LockEntry> ahead)
    {
        var blockers = !_hasFoundDead && ahead is [.., { GrantedAt: null } waiter] ? [waiter] : ahead;
        try
        {
            return await context.Observer.EvictAsync(
                attempt.Key, blockers.Where(entry => !_claim.Session.Has(entry.Id)), default, _checkInterval / 2);
        }
        catch (Exception failure) when (ProcessContext.IsTransient(failure))
        {
            return null;
        }
    }
}
