using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Reads a queue for its pulling agent. It waits for entries instead of letting the agent poll.
/// </summary>
/// <remarks>
/// The checkpoint rises and dead letters are stored only while the agent waits here. It then has a cursor for every
/// subscriber, and is not stopping. A stopping agent gives up deliveries early, and those must be repeated.
/// </remarks>
internal sealed class QueueReceiver(QueueCache cache, Action<Predicate<StreamId>> forget, Action stopped)
    : IQueueAdapterReceiver
{
    /// <summary>The agent forgets inactive streams only between two calls.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FullInterval = TimeSpan.FromMilliseconds(10);

    private readonly ClusterTurn _turn = new(cache.Host, cache.Name);
    private readonly ImportWatch _imports = new(cache, forget);
    private Task _looking = Task.CompletedTask;
    private Task _asking = Task.CompletedTask;
    private Task _polling = Task.CompletedTask;
    private Task _reporting = Task.CompletedTask;
    private Task _burying = Task.CompletedTask;
    private QueuePage? _page;
    private QueueProgress? _reported;
    private long _reportedAt;
    private int _failures;
    private int _failedLooks;

    /// <summary>Called when a wait for entries of an open queue has ended without any.</summary>
    public Action? Idle { get; init; }

    /// <summary>Says whether the classes of implicit subscribers have changed since it was last asked.</summary>
    public Func<bool> HasOtherSubscribers { get; init; } = static () => false;

    private bool IsReported => !cache.IsOpen || cache.Progress.Matches(_reported);

    /// <summary>A report lists all streams that are behind, so a long one is made less often.</summary>
    private bool IsReportDue =>
        cache.Time.GetElapsedTime(_reportedAt) >= ReportInterval * (1 + (cache.Progress.Behind.Length / 20_000));

    public Task Initialize(TimeSpan timeout) => Task.CompletedTask;

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) =>
        GetQueueMessagesAsync(maxCount, CancellationToken.None);

    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        var (arrivals, began) = (new List<IBatchContainer>(), cache.Time.GetTimestamp());
        while (!cancellationToken.IsCancellationRequested && cache.Time.GetElapsedTime(began) < WaitMax)
        {
            var seen = cache.Changed.Count;
            if (!_turn.IsOurs)
            {
                cache.Close();
            }

            if (cache.IsOpen)
            {
                Read(arrivals);
            }

            StartCalls();
            if (arrivals.Count > 0)
            {
                break;
            }

            var pause = cache.IsIdle && IsReported ? WaitMax : cache.IsFull ? FullInterval : ReportInterval;
            await cache.Changed.WaitAsync(seen, pause, cancellationToken);
        }

        if (arrivals.Count == 0 && cache.IsOpen && !cancellationToken.IsCancellationRequested)
        {
            Idle?.Invoke();
        }

        return arrivals;
    }

    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages) => Task.CompletedTask;

    public async Task Shutdown(TimeSpan timeout)
    {
        _turn.Stop();
        stopped();
        if (cache.IsOpen)
        {
            var report = cache.Queue.ReportAsync(cache.Progress, isLast: true);
            report.Ignore();

            // Without it, the next agent only repeats more events.
            await report.WaitAsync(timeout, cache.Time).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private void Read(List<IBatchContainer> arrivals)
    {
        _imports.Look(HasOtherSubscribers());
        cache.Absent.Look();
        cache.Sweep(isComplete: true);
        if (_page is { } page && !cache.IsFull)
        {
            _page = null;
            _imports.TakeNotices(page.Subscribed);
            cache.Add(page, arrivals);
            cache.Starts.Take(page);
        }

        cache.TakeWoken(arrivals);
    }

    private void StartCalls()
    {
        if (_looking.IsCompleted)
        {
            _looking = Detached.Start(LookAsync);
        }

        if (_asking.IsCompleted)
        {
            _asking = Detached.Start(_imports.AskAsync);
        }

        if (_polling.IsCompleted && _turn.IsOurs && (_page is null || !cache.IsOpen))
        {
            _polling = Detached.Start(() => CallAsync(cache.IsOpen ? PollAsync : OpenAsync));
        }

        if (_burying.IsCompleted && cache.Burials.Count > 0)
        {
            _burying = Detached.Start(
                () => CallAsync(() => Task.WhenAll(cache.Burials.Take(16).ToList().Select(BuryAsync))));
        }

        if (_reporting.IsCompleted && !IsReported && IsReportDue)
        {
            _reporting = Detached.Start(() => CallAsync(ReportAsync));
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
            cache.Host.Reports.Failed(cache.Name, failure, ++_failures);
            await Task.Delay(RetryPause.After(_failures), cache.Time);
        }

        cache.Changed.Raise();
    }

    private async Task LookAsync()
    {
        try
        {
            await _turn.LookAsync();
            (_failedLooks, cache.IsShared) = (0, _turn.IsShared);
        }
        catch (Exception failure)
        {
            cache.Host.Reports.Failed(cache.Name, failure, ++_failedLooks);
        }

        cache.Changed.Raise();
    }

    private async Task OpenAsync()
    {
        _page = null;
        cache.Open(_reported = await cache.Queue.GetProgressAsync());
    }

    private async Task PollAsync()
    {
        var page = _page = await cache.Queue.PollAsync(cache.Next);
        if (!cache.Fits(page) || page.End < cache.Next)
        {
            cache.Close();
        }
        else if (page.Delivered < _reported?.Delivered || page.Passed < _reported?.Passed)
        {
            // A new activation of the queue may know only an older checkpoint.
            _reported = null;
        }
    }

    private async Task ReportAsync()
    {
        var progress = cache.Progress;
        _reportedAt = cache.Time.GetTimestamp();
        await cache.Queue.ReportAsync(progress, isLast: false);
        _reported = progress;
    }

    private async Task BuryAsync(Burial burial)
    {
        await cache.Queue.BuryAsync(
            burial.Number,
            burial.Record,
            burial.Failure?.Consumer is { IsDefault: false } consumer ? consumer.ToString() : "",
            burial.Failure?.Error is { } error ? $"{error.GetType().Name}: {error.Message}" : "It could not be sent.");
        cache.Burials.Remove(burial);
        if (burial.Cursor is { } cursor)
        {
            cursor.Unburied.Remove(burial.Index);
            cache.Wake(burial.Stream);
        }
    }
}
