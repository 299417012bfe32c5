using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Reads a queue for its pulling agent. It waits for entries instead of letting the agent poll.
/// </summary>
/// <remarks>
/// The checkpoint rises and dead letters are stored only while the agent waits here. It then has a cursor for every
/// subscriber, and is not stopping. A stopping agent gives up deliveries early, and those must be repeated.
/// </remarks>
internal sealed class QueueReceiver(QueueCache cache, Action stopped) : IQueueAdapterReceiver
{
    /// <summary>The agent forgets inactive streams only between two calls.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FullInterval = TimeSpan.FromMilliseconds(10);

    private Task _polling = Task.CompletedTask;
    private Task _reporting = Task.CompletedTask;
    private Task _burying = Task.CompletedTask;
    private QueuePage? _page;
    private QueueProgress? _reported;
    private long _reportedAt;
    private int _failures;

    private bool IsReported => _reported is null
        || (_reported.Delivered == cache.Delivered && _reported.Replays.AsSpan().SequenceEqual(cache.Replays));

    public Task Initialize(TimeSpan timeout) => Task.CompletedTask;

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) =>
        GetQueueMessagesAsync(maxCount, CancellationToken.None);

    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        var (arrivals, began) = (new List<IBatchContainer>(), cache.Time.GetTimestamp());
        while (!cancellationToken.IsCancellationRequested && cache.Time.GetElapsedTime(began) < WaitMax)
        {
            var seen = cache.Changed.Count;
            cache.Sweep(isComplete: true);
            if (_page is { } page && !cache.IsFull)
            {
                _page = null;
                cache.Add(page, arrivals);
            }

            cache.TakeWoken(arrivals);
            StartCalls();
            if (arrivals.Count > 0)
            {
                break;
            }

            var pause = cache.IsFull ? FullInterval : cache.IsIdle && IsReported ? WaitMax : ReportInterval;
            await cache.Changed.WaitAsync(seen, pause, cancellationToken);
        }

        return arrivals;
    }

    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages) => Task.CompletedTask;

    public async Task Shutdown(TimeSpan timeout)
    {
        stopped();
        if (_reported is not null)
        {
            var report = cache.Queue.ReportAsync(new QueueProgress(cache.Delivered, cache.Replays), isLast: true);
            report.Ignore();

            // Without it, the next agent only repeats more events.
            await report.WaitAsync(timeout, cache.Time).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private void StartCalls()
    {
        if (_polling.IsCompleted && _page is null)
        {
            _polling = CallAsync(PollAsync);
        }

        if (_burying.IsCompleted && cache.Burials.Count > 0)
        {
            _burying = CallAsync(() => Task.WhenAll(cache.Burials.Take(16).ToList().Select(BuryAsync)));
        }

        if (_reporting.IsCompleted && !IsReported && cache.Time.GetElapsedTime(_reportedAt) >= ReportInterval)
        {
            _reporting = CallAsync(ReportAsync);
        }
    }

    private async Task CallAsync(Func<Task> call)
    {
        try
        {
            await call();
            _failures = 0;
        }
        catch (Exception failure)
        {
            cache.ReportFailure(failure, ++_failures);
            await Task.Delay(Detached.Pause(_failures), cache.Time);
        }

        cache.Changed.Raise();
    }

    private async Task PollAsync()
    {
        if (_reported is null)
        {
            cache.Open(_reported = await cache.Queue.GetProgressAsync());
            return;
        }

        _page = await cache.Queue.PollAsync(cache.Next);
        if (_page.Delivered < _reported.Delivered)
        {
            // A new activation of the queue may know only an older checkpoint.
            _reported = _reported with { Delivered = _page.Delivered };
        }
    }

    private async Task ReportAsync()
    {
        var progress = new QueueProgress(cache.Delivered, cache.Replays);
        _reportedAt = cache.Time.GetTimestamp();
        await cache.Queue.ReportAsync(progress, isLast: false);
        _reported = progress;
    }

    private async Task BuryAsync(Burial burial)
    {
        await cache.Queue.BuryAsync(
            burial.Index,
            burial.Record,
            burial.Failure?.Consumer is { IsDefault: false } consumer ? consumer.ToString() : "",
            burial.Failure?.Error is { } error ? $"{error.GetType().Name}: {error.Message}" : "It could not be sent.");
        cache.Burials.Remove(burial);
        if (burial.Cursor is { } cursor)
        {
            cursor.Unburied--;
            cache.Wake(burial.Stream);
        }
    }
}
