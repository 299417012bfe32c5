using CasPaxos.Changes;
using CasPaxos.Locks;
using CasPaxos.Registers;

namespace CasPaxos.Coordination.Sessions;

/// <summary>
/// Ends the sessions of dead processes, and removes their entries from locks (rule 27). It remembers heartbeats between
/// calls, so repeated attempts without a wait also find a dead holder. Safe for concurrent use.
/// </summary>
internal sealed class SessionObserver(ProcessContext process)
{
    private const int SightingsMax = 100_000;
    private const int Parallel = 64;

    private readonly Lock _gate = new();
    private readonly Dictionary<RegisterKey, (ETag Beat, TimeSpan Since)> _sightings = [];
    private int _listed;

    /// <summary>Removes those of some entries whose sessions have ended or have withdrawn them.</summary>
    /// <returns>True if there were any.</returns>
    public async Task<bool> EvictAsync(RegisterKey key, IEnumerable<LockEntry> entries, CancellationToken stop)
    {
        var found = await Task.WhenAll(entries.GroupBy(static entry => entry.Session).Select(async group =>
        {
            var session = SessionRecord.KeyOf(group.Key);
            var state = await process.ReadAsync(session, stop);
            var ids = group.Select(static entry => entry.Id);
            return await HasEndedAsync(session, state, stop) ? ids
                : ids.Intersect(SessionRecord.TryRead(state)?.Withdrawn ?? []);
        }));
        var lapsed = found.SelectMany(static ids => ids).ToList();
        if (lapsed.Count > 0)
        {
            await process.DecideAsync(key, LockQueue.Leave(lapsed), stop);
        }

        return lapsed.Count > 0;
    }

    /// <summary>Looks at all sessions once, and ends the dead ones.</summary>
    /// <returns>The others, by their ids.</returns>
    public async Task<Dictionary<string, SessionRecord?>> CheckSessionsAsync(CancellationToken stop)
    {
        var alive = new Dictionary<string, SessionRecord?>();
        await foreach (var (key, state) in ListAsync(CoordinationKeys.Sessions, stop))
        {
            try
            {
                if (!await HasEndedAsync(key, state, stop))
                {
                    alive.Add(key.Text[CoordinationKeys.Sessions.Length..], SessionRecord.TryRead(state));
                }
            }
            catch (InvalidOperationException)
            {
                // Somebody has fenced this register. That must not keep other sessions alive.
            }
        }

        lock (_gate)
        {
            _listed = alive.Count;
            _sightings.Keys.Where(key => !alive.ContainsKey(key.Text[CoordinationKeys.Sessions.Length..])).ToList()
                .ForEach(ended => _sightings.Remove(ended));
        }

        return alive;
    }

    /// <summary>Looks at all locks once, and removes lapsed entries that no waiter has removed.</summary>
    /// <param name="alive">Sessions that need no further look.</param>
    /// <param name="stop">Stops the sweep.</param>
    public async Task SweepLocksAsync(Dictionary<string, SessionRecord?> alive, CancellationToken stop)
    {
        await foreach (var batch in ListAsync(CoordinationKeys.Locks, stop).Chunk(Parallel))
        {
            Task evictions = Task.WhenAll(
                batch.Select(one => EvictAsync(one.Key, (LockQueue.TryRead(one.State) ?? []).Where(MayLapse), stop)));
            await evictions.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // The next sweep tries again.
        }

        bool MayLapse(LockEntry entry) =>
            !alive.TryGetValue(entry.Session, out var session) || session?.Withdrawn.Contains(entry.Id) == true;
    }

    public async IAsyncEnumerable<(RegisterKey Key, Snapshot State)> ListAsync(
        string prefix, [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stop)
    {
        var query = new ListQuery(prefix) { WithValues = true };
        await foreach (var one in process.Registers.ListReadableAsync(query, skipped: static _ => { }, stop))
        {
            yield return (one.Key, new Snapshot(one.ETag, one.Value));
        }
    }

    /// <summary>Judges a session by a read that has already ended.</summary>
    private async Task<bool> HasEndedAsync(RegisterKey key, Snapshot state, CancellationToken stop)
    {
        if (SessionRecord.TryRead(state) is { } record && AgeOf(key, state.ETag) >= record.Duration + record.Margin)
        {
            // The condition makes a heartbeat that arrives now either win, or fail for good.
            state = (await process.DecideAsync(key, new Change.Delete(state.ETag), stop)).Current;
        }

        return !state.Exists;
    }

    /// <summary>Returns the time since this process first saw a heartbeat.</summary>
    private TimeSpan AgeOf(RegisterKey key, ETag beat)
    {
        lock (_gate)
        {
            if (_sightings.Count >= _listed + SightingsMax)
            {
                // Most of the old ones have ended. Forgetting one of the others only delays its end.
                _sightings.OrderBy(static one => one.Value.Since).Take(SightingsMax / 2).ToList()
                    .ForEach(old => _sightings.Remove(old.Key));
            }

            if (!_sightings.TryGetValue(key, out var sighting) || sighting.Beat != beat)
            {
                _sightings[key] = sighting = (beat, process.Now);
            }

            return process.Now - sighting.Since;
        }
    }
}
