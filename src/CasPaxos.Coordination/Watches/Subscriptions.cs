namespace CasPaxos.Coordination.Watches;

/// <summary>Calls <see cref="NoticeBoard.PollAsync"/> of an acceptor. Returns null if it does not answer.</summary>
internal delegate Task<ItemPage<Notice>?> NoticePoll(
    Cursor cursor, NoticeFilter filter, bool waits, CancellationToken cancellationToken);

/// <summary>One subscription at each acceptor, for all watches of a silo. Safe for concurrent use.</summary>
/// <param name="process">The silo.</param>
/// <param name="findConfiguration">Returns the newest configuration; null while the silo starts.</param>
/// <param name="connect">Returns the acceptors of a slot, one for each stripe.</param>
#pragma warning disable CA1001 // The source has no timer, so it needs no disposal.
internal sealed class Subscriptions(
    ProcessContext process,
    Func<Configuration?> findConfiguration,
    Func<Configuration, int, IEnumerable<NoticePoll>> connect)
#pragma warning restore CA1001
{
    /// <summary>Lets watches that begin at about the same time share a request.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(2);

    private readonly Lock _gate = new();
    private readonly int[] _keys = new int[NoticeFilter.BucketCount];
    private readonly byte[] _buckets = new byte[NoticeFilter.BucketCount / 8];
    private readonly List<string> _prefixes = [];
    private CancellationTokenSource _widened = new();
    private int _targets;
    private bool _isRunning;

    /// <summary>From now on, the hub gets each notice for the target, or learns of a gap.</summary>
    public void Add(WatchTarget target, WatchHub hub, CancellationToken until)
    {
        lock (_gate)
        {
            Count(target, 1);
            process.Cancel(_widened);
            _widened = new CancellationTokenSource();
            _ = _isRunning ? null : process.Start(() => RunAsync(hub));
            _isRunning = true;
        }

        until.UnsafeRegister(_ => Count(target, -1), state: null);
    }

    private void Count(WatchTarget target, int change)
    {
        lock (_gate)
        {
            _targets += change;
            if (!target.IsPrefix)
            {
                var bucket = NoticeFilter.BucketOf(target.Text);
                var (bits, bit) = (_buckets[bucket / 8], 1 << (bucket % 8));
                _buckets[bucket / 8] = (byte)((_keys[bucket] += change) > 0 ? bits | bit : bits & ~bit);
            }
            else if (change > 0)
            {
                _prefixes.Add(target.Text);
            }
            else
            {
                _prefixes.Remove(target.Text);
            }
        }
    }

    /// <summary>Subscribes again in each epoch, as long as anything is watched.</summary>
    private async Task RunAsync(WatchHub hub)
    {
        var (subscribed, end) = (default(Configuration), new CancellationTokenSource());
        for (; IsNeeded(); await process.PauseAsync(ProcessContext.RetryDelay, CancellationToken.None))
        {
            if (findConfiguration() is { } newest && newest.Epoch != subscribed?.Epoch)
            {
                process.Cancel(end);
                (subscribed, end) = (newest, new CancellationTokenSource());
                foreach (var slot in newest.All)
                {
                    connect(newest, slot).ToList().ForEach(
                        poll => Detached.Start(() => ListenAsync(hub, newest, slot, poll, end.Token)));
                }
            }
        }

        process.Cancel(end);
    }

    private bool IsNeeded()
    {
        lock (_gate)
        {
            return _isRunning = _targets > 0;
        }
    }

    private async Task ListenAsync(
        WatchHub hub, Configuration configuration, int slot, NoticePoll poll, CancellationToken end)
    {
        var (from, newest, waits) = (default(Cursor), default(Cursor), false);
        while (!end.IsCancellationRequested)
        {
            var (filter, widened) = TakeFilter();
            var page = await poll(from, filter, waits, waits ? widened.Token : end);
            var isOutdated = widened != Volatile.Read(ref _widened);

            // Only a request that waits is abandoned. So answers arrive even if watches begin all the time.
            waits = !isOutdated;
            if (page is null)
            {
                await process.PauseAsync(isOutdated ? Linger : 5 * ProcessContext.RetryDelay, end);
                continue;
            }

            // An outdated filter may have skipped notices for a new watch. The next request covers that time again.
            (from, newest) = (isOutdated && !page.IsGap ? newest : page.Next, page.Next);
            hub.TakeNotices(configuration, slot, page);
        }
    }

    private (NoticeFilter Filter, CancellationTokenSource Widened) TakeFilter()
    {
        lock (_gate)
        {
            return (new NoticeFilter([.. _buckets], [.. _prefixes]), _widened);
        }
    }
}
