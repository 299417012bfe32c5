using System.Runtime.CompilerServices;
using CasPaxos.Registers;

namespace CasPaxos.Coordination.Watches;

/// <summary>
/// One watch of a prefix. It remembers the position of each register that it has delivered. It lists the prefix at the
/// beginning, after a gap, and periodically. In between, it follows the states that the hub learns.
/// </summary>
internal sealed class PrefixWatch(WatchHub hub, string prefix)
{
    private const int ReadsMax = 64;

    /// <summary>A large prefix is listed rarely, so that periodic listings take at most 5 % of the time.</summary>
    private const int RestPerListing = 20;

    private readonly Dictionary<RegisterKey, Position> _delivered = [];
    private TimeSpan _listingTime;

    public async IAsyncEnumerable<WatchEvent> RunAsync([EnumeratorCancellation] CancellationToken stop)
    {
        using var reservation = hub.Admit();
        using var follower = hub.Follow(prefix);
        var (cursor, due, isSynced) = (default(Cursor), TimeSpan.Zero, false);
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            var page = await follower.PollAsync(cursor, due - hub.Process.Now, stop);
            var lists = page.IsGap || hub.Process.Now >= due;
            await foreach (var state in lists ? ListAsync(isSynced, stop) : SelectAsync(page.Items, stop))
            {
                if (!state.IsAt(_delivered.GetValueOrDefault(state.Key)))
                {
                    Remember(state);
                    yield return state.ToEvent();
                }
            }

            if (!isSynced)
            {
                yield return new WatchEvent.Synced();
            }

            due = lists ? hub.Process.Now + hub.Interval + (RestPerListing * _listingTime) : due;
            (cursor, isSynced) = (page.Next, true);
        }
    }

    private void Remember(ChosenState state)
    {
        _delivered[state.Key] = state.Position;
        if (!state.State.Exists)
        {
            _delivered.Remove(state.Key);
        }
    }

    /// <summary>Returns the newest state of each register. If its order is not certain, reads the register.</summary>
    private async IAsyncEnumerable<ChosenState> SelectAsync(
        IEnumerable<ChosenState> states, [EnumeratorCancellation] CancellationToken stop)
    {
        var uncertain = new List<RegisterKey>();
        foreach (var group in states.GroupBy(static state => state.Key))
        {
            var newest = group.MaxBy(static state => state.Version)!;
            if (!_delivered.TryGetValue(group.Key, out var seen) || group.Any(static state => state.Version == 0))
            {
                uncertain.AddRange(group.All(state => state.IsAt(seen)) ? [] : [group.Key]);
            }
            else if (newest.IsAfter(seen))
            {
                yield return newest;
            }
        }

        await foreach (var state in ReadAsync(uncertain, stop))
        {
            yield return state;
        }
    }

    /// <summary>Returns the current state of each register that differs from the delivered one.</summary>
    private async IAsyncEnumerable<ChosenState> ListAsync(
        bool isSynced, [EnumeratorCancellation] CancellationToken stop)
    {
        var differing = _delivered.Keys.ToHashSet();
        var query = new ListQuery(prefix) { WithValues = !isSynced };
        _listingTime = TimeSpan.Zero;
        do
        {
            var page = await ListPageAsync(query, stop);
            differing.ExceptWith(page.Unreadable.Select(static one => one.Key));
            foreach (var one in page.Registers)
            {
                if (query.WithValues)
                {
                    yield return new ChosenState(one.Key, new Snapshot(one.ETag, one.Value), one.ETag);
                }

                _ = _delivered.GetValueOrDefault(one.Key) == one.ETag
                    ? differing.Remove(one.Key)
                    : differing.Add(one.Key);
            }

            query = query with { After = page.Next };
        }
        while (query.After is not null);

        await foreach (var state in ReadAsync(differing, stop))
        {
            yield return state;
        }
    }

    private async Task<RegisterPage> ListPageAsync(ListQuery query, CancellationToken stop)
    {
        for (; ; stop.ThrowIfCancellationRequested())
        {
            ObjectDisposedException.ThrowIf(hub.Closed.IsCancellationRequested, typeof(Coordinator));
            try
            {
                var began = hub.Process.Now;
                var page = await hub.Process.Registers.ListAsync(query, stop);

                // A pause of this process or a slow slot says nothing about the size of the prefix.
                _listingTime += TimeSpans.Min(hub.Process.Now - began, ProcessContext.RetryDelay);
                return page;
            }
            catch (Exception failure) when (ProcessContext.IsTransient(failure))
            {
                await hub.Process.PauseAsync(5 * ProcessContext.RetryDelay, stop);
            }
        }
    }

    private async IAsyncEnumerable<ChosenState> ReadAsync(
        IEnumerable<RegisterKey> keys, [EnumeratorCancellation] CancellationToken stop)
    {
        foreach (var batch in keys.Chunk(ReadsMax))
        {
            foreach (var read in Array.ConvertAll(batch, key => ReadAsync(key, stop)))
            {
                if (await read is { } state)
                {
                    yield return state;
                }
            }
        }
    }

    private async Task<ChosenState?> ReadAsync(RegisterKey key, CancellationToken stop)
    {
        for (; ; stop.ThrowIfCancellationRequested())
        {
            try
            {
                return await hub.NextAsync(key, after: null, TimeSpan.MaxValue, stop);
            }
            catch (FormatException)
            {
                return null; // One damaged register must not end the watch of all others.
            }
            catch (WatchLimitException)
            {
                await hub.Process.PauseAsync(ProcessContext.RetryDelay, stop); // Followers of earlier reads end soon.
            }
        }
    }
}
