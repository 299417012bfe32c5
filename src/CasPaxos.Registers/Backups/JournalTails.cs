using System.Collections.Concurrent;
using CasPaxos.Increments;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// Collects the keys that the stores' journals name after some positions. It reads them every few seconds, because a
/// busy node trims its journal in less than a minute, and a base can take hours. Safe for concurrent use.
/// </summary>
internal sealed class JournalTails : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>All tails together then take about an eighth of the memory. More changes need a new base.</summary>
    private static readonly long KeysMax =
        Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4096, 50_000, 5_000_000);

    private readonly ConcurrentDictionary<(Guid Store, long Start), Tail> _tails = [];
    private readonly CancellationTokenSource _end = new();
    private readonly RegisterClient _registers;
    private readonly Task _polling;

    public JournalTails(RegisterClient registers, TimeSpan interval)
    {
        _registers = registers;
        _polling = Detached.Start(() => PollAsync(interval));
    }

    /// <summary>Asks a member for the present position of its journal.</summary>
    /// <returns>No position if it does not answer, or has no journal.</returns>
    public static async Task<(long? Position, bool HasJournal)> AskAsync(
        RegisterClient registers, Configuration configuration, int slot, CancellationToken stop)
    {
        var member = new CutSlot(registers, configuration, slot);
        var page = await TryReadAsync(member, configuration, position: null, stop);
        if (member.Log is { } log)
        {
            return (page is { HasJournal: true } ? page.Next : null, page?.HasJournal ?? log.WasOn);
        }

        var isNode = member.Node is not null || member.Failure is CutException { Problem: CutProblem.TooFewStores };
        return (page?.Next, isNode);
    }

    /// <summary>Begins to collect the keys after a position, unless that has begun before.</summary>
    public void Follow(Guid store, long start) => _tails.TryAdd((store, start), new Tail(start));

    /// <summary>Collects only what a child of these stores needs.</summary>
    public void Keep(IReadOnlyList<FollowedStore> stores)
    {
        var kept = stores.Select(static store => (store.Incarnation, store.Position)).ToList();
        kept.ForEach(one => Follow(one.Incarnation, one.Position));
        _tails.Keys.Except(kept).ToList().ForEach(other => _tails.TryRemove(other, out _));
    }

    /// <summary>Returns all keys that a store has changed from a position until now.</summary>
    /// <returns>No keys if the journal no longer has them. Null if the store does not answer.</returns>
    public async Task<JournalKeys?> ReadAsync(FollowedStore store, CancellationToken stop)
    {
        var tail = _tails.GetOrAdd((store.Incarnation, store.Position), static key => new Tail(key.Start));
        return await AdvanceAsync(store.Incarnation, tail, stop) ? new JournalKeys(tail.List()) : null;
    }

    public async ValueTask DisposeAsync()
    {
        await Surroundings.CancelAsync(_end);
        await _polling.ConfigureAwait(Surroundings.AnyOutcome);
        _end.Dispose();
    }

    private static async Task<JournalPage?> TryReadAsync(
        CutSlot member, Configuration configuration, long? position, CancellationToken stop)
    {
        JournalPage? page = null;
        await (member.Journal is not { } journal ? Task.CompletedTask : member.TryAsync(
            async (_, token) => page = await journal.ReadChangesAsync(configuration.Epoch, position, token),
            Patience,
            stop));
        stop.ThrowIfCancellationRequested();
        return page;
    }

    private async Task PollAsync(TimeSpan interval)
    {
        while (true)
        {
            await Task.Delay(interval, _registers.Time, _end.Token);

            // The order of a concurrent dictionary differs from process to process, and a seed must repeat its run.
            var tails = _tails.ToArray().OrderBy(static one => one.Key);
            await ((Task)Task.WhenAll(tails.Select(one => AdvanceAsync(one.Key.Store, one.Value, _end.Token))))
                .ConfigureAwait(Surroundings.AnyOutcome);
        }
    }

    /// <returns>False if the store does not answer.</returns>
    private async Task<bool> AdvanceAsync(Guid store, Tail tail, CancellationToken stop)
    {
        while (tail.Position is { } position)
        {
            var configuration = _registers.Configuration;
            if (configuration.FindSlot(store) is not { } slot
                || await TryReadAsync(new(_registers, configuration, slot), configuration, position, stop)
                    is not { } page)
            {
                return false;
            }

            tail.Add(page);
            if (page.Left == 0)
            {
                break;
            }
        }

        return true;
    }

    private sealed class Tail(long start)
    {
        private readonly Lock _gate = new();
        private HashSet<RegisterKey>? _keys = [];
        private long _position = start;

        /// <summary>Null if keys are lost.</summary>
        public long? Position
        {
            get
            {
                lock (_gate)
                {
                    return _keys is null ? null : _position;
                }
            }
        }

        public void Add(JournalPage page)
        {
            lock (_gate)
            {
                _keys?.UnionWith((page.Changes ?? []).Select(static row => row.Key));
                _keys = page.Changes is null || _keys?.Count > KeysMax ? null : _keys;
                _position = Math.Max(_position, page.Next);
            }
        }

        public List<RegisterKey>? List()
        {
            lock (_gate)
            {
                return _keys?.ToList();
            }
        }
    }
}

/// <summary>The answer of a journal.</summary>
/// <param name="Keys">The changed keys; null if they are lost.</param>
internal sealed record JournalKeys(IReadOnlyList<RegisterKey>? Keys);
