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
    private readonly Dictionary<RegisterKey, (Task<Guid[]?> Withdrawn, TimeSpan Began)> _looks = [];
    private readonly Throttle _throttle = new(process);
    private TimeSpan _looksClearedAt;
    private int _listed;

    /// <summary>
    /// Sessions of at least this duration get notes. A note costs the owner one refused heartbeat, for which a short
    /// session under load may have no time.
    /// </summary>
    public TimeSpan NotedMin { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>Removes those of some entries whose sessions have ended or have withdrawn them.</summary>
    /// <param name="key">The lock.</param>
    /// <param name="entries">The entries.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <param name="staleMax">
    /// Above zero, a read of a session that began so recently is used again. The waiters of thousands of locks would
    /// otherwise flood the register of one holder, and delay its heartbeats.
    /// </param>
    /// <returns>True if there were any.</returns>
    public async Task<bool> EvictAsync(
        RegisterKey key, IEnumerable<LockEntry> entries, CancellationToken stop, TimeSpan staleMax = default)
    {
        var found = await Task.WhenAll(entries.GroupBy(static entry => entry.Session).Select(async group =>
        {
            var (session, ids) = (SessionRecord.KeyOf(group.Key), group.Select(static entry => entry.Id));
            var withdrawn = await (staleMax > TimeSpan.Zero ? ShareLook(session, staleMax) : LookAsync(session, stop));
            return withdrawn is null ? ids : ids.Intersect(withdrawn);
        }));
        var lapsed = found.SelectMany(static ids => ids).ToList();
        if (lapsed.Count > 0)
        {
            await _throttle.RunAsync(key, () => process.ExecuteOrThrowAsync(key, LockQueue.Leave(lapsed), stop), stop);
        }

        return lapsed.Count > 0;
    }

    /// <summary>Looks at all sessions once, and ends the dead ones.</summary>
    /// <returns>The others, by their ids.</returns>
    public async Task<Dictionary<string, SessionRecord?>> CheckSessionsAsync(CancellationToken stop)
    {
        var alive = new Dictionary<string, SessionRecord?>();
        await foreach (var batch in ListAsync(CoordinationKeys.Sessions, stop).Chunk(Parallel))
        {
            var ended = await Task.WhenAll(batch.Select(one => CheckAsync(one.Key, one.State)));
            foreach (var (key, state) in batch.Where((_, i) => !ended[i]))
            {
                alive.Add(key.Text[CoordinationKeys.Sessions.Length..], SessionRecord.TryRead(state));
            }
        }

        lock (_gate)
        {
            _listed = alive.Count;
            _sightings.Keys.Where(key => !alive.ContainsKey(key.Text[CoordinationKeys.Sessions.Length..])).ToList()
                .ForEach(ended => _sightings.Remove(ended));
        }

        return alive;

        async Task<bool> CheckAsync(RegisterKey key, Snapshot state)
        {
            try
            {
                return await HasEndedAsync(key, state, stop);
            }
            catch (InvalidOperationException)
            {
                return true; // Somebody has fenced this register. That must not keep other sessions alive.
            }
        }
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

    /// <returns>The entries that a session has withdrawn; null if it has ended. Both stay true.</returns>
    private Task<Guid[]?> LookAsync(RegisterKey key, CancellationToken stop) => _throttle.RunAsync(
        key,
        async () =>
        {
            var state = await process.ReadAsync(key, stop);
            return await HasEndedAsync(key, state, stop) ? null : SessionRecord.TryRead(state)?.Withdrawn ?? [];
        },
        stop);

    private Task<Guid[]?> ShareLook(RegisterKey key, TimeSpan staleMax)
    {
        lock (_gate)
        {
            if (process.Now - _looksClearedAt > TimeSpan.FromSeconds(10))
            {
                _looks.Clear();
                _looksClearedAt = process.Now;
            }

            if (!_looks.TryGetValue(key, out var look) || process.Now - look.Began > staleMax)
            {
                var withdrawn = Detached.Start(() => process.Run(() => LookAsync(key, CancellationToken.None)));
                _looks[key] = look = (withdrawn, process.Now);
            }

            return look.Withdrawn;
        }
    }

    /// <summary>Judges a session by a read that has already ended.</summary>
    private async Task<bool> HasEndedAsync(RegisterKey key, Snapshot state, CancellationToken stop)
    {
        if (SessionRecord.TryRead(state) is not { } record)
        {
            return !state.Exists;
        }

        var noted = record.SilenceAt(state.ETag.Version);
        var age = AgeOf(key, state.ETag with { Version = noted.Heartbeat }, noted.Length);
        if (age >= record.Duration + record.Margin)
        {
            // The condition makes a heartbeat that arrives now either win, or fail for good.
            state = (await process.ExecuteOrThrowAsync(key, new Change.Delete(state.ETag), stop)).Current;
        }
        else if (record.Duration >= NotedMin && age - noted.Length >= record.Margin)
        {
            // Without the note, the count would begin anew whenever the observers restart.
            var note = record with { Note = new Silence(noted.Heartbeat, state.ETag.Version + 1, age) };
            var swap = new Change.CompareAndSwap(state.ETag, note.Encode());
            await ProcessContext.IgnoreFailureAsync(process.ExecuteOrThrowAsync(key, swap, stop));
        }

        return !state.Exists;
    }

    /// <summary>Returns the time since this process first saw a heartbeat, or more if a note proves it.</summary>
    private TimeSpan AgeOf(RegisterKey key, ETag beat, TimeSpan noted)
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
                sighting = (beat, process.Now);
            }

            _sightings[key] = sighting = (beat, TimeSpans.Min(sighting.Since, process.Now - noted));
            return process.Now - sighting.Since;
        }
    }
}
