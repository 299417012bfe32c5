using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>Repeats one job of a <see cref="JobRunner"/> until it is stopped, and remembers the results.</summary>
#pragma warning disable CA1001 // The token source needs no disposal, because it has no timer.
internal sealed partial class JobLoop(
    BackgroundJob job, TimeProvider time, TaskScheduler scheduler, ILogger logger, Action afterRun)
#pragma warning restore CA1001
{
    /// <summary>The longest wait after a failure, and the shortest between two log entries about failures.</summary>
    private static readonly TimeSpan Retry = TimeSpan.FromMinutes(1);

    /// <summary>Timers refuse more than 49 days, so a long interval takes several waits.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(1);

    private readonly CancellationTokenSource _end = new();
    private Task? _running;
    private volatile JobStatusInfo _results = new(job.Name, job.Place.Name);
    private volatile Failures? _failures;
    private long? _loggedAt;

    /// <summary>False once the silo is being disposed. After a failed start, nothing has stopped the job.</summary>
    public Func<bool> HasServices { get; init; } = static () => true;

    /// <summary>A retry that has worked for minutes, as a long sweep does, no longer counts as failing.</summary>
    public bool IsFailing => !_end.IsCancellationRequested
        && _failures is { IsLasting: true } failures && time.GetElapsedTime(failures.Last) < 3 * Retry;

    public bool NeedsAttention => !_end.IsCancellationRequested && Status.NeedsAttention;

    private JobStatusInfo Status => job.AddFigures(_results with { IsFailing = IsFailing });

    /// <summary>Has no effect on a job that is turned off, has started, or was stopped.</summary>
    public void Start()
    {
        if (job.Interval > TimeSpan.Zero)
        {
            _running ??= Detached.Start(() => Task.Factory.StartNew(
                RepeatAsync, CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap());
        }
    }

    /// <summary>Cancels the current run, and waits for its end until the token is cancelled. Never throws.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _end.CancelAsync();
        await (_running ?? Task.CompletedTask).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Stops the job without waiting.</summary>
    public void Cancel() => _end.Cancel();

    /// <summary>Records the result of a step within a run. The job itself logs it and judges its health.</summary>
    /// <param name="problem">Null for a success.</param>
    public void Report(string? problem)
    {
        Record(problem);
        _failures = null;
    }

    /// <summary>Returns null unless the job runs on this silo.</summary>
    public JobStatusInfo? Describe() =>
        _running is null || _end.IsCancellationRequested || !MayBeHere()
            ? null
            : Status;

#pragma warning disable CA1031 // Whatever has failed, the job must run again.
    private bool MayBeHere()
    {
        try
        {
            return job.Place.IsHere();
        }
        catch (Exception)
        {
            return true; // The runs fail in the same way, which the status must show.
        }
    }

    private async Task RepeatAsync()
    {
        await WaitAsync(job.StartsAtOnce ? TimeSpan.Zero : job.Interval);
        while (!_end.IsCancellationRequested)
        {
            try
            {
                await RunAsync();
                afterRun();
            }
            catch (Exception)
            {
                // The silo is stopping, or the log itself has failed.
            }

            var interval = job.NextInterval?.Invoke() ?? job.Interval;
            await WaitAsync(_failures is not null && interval > Retry ? Retry : interval);
        }
    }
#pragma warning restore CA1031

    private async Task RunAsync()
    {
        try
        {
            if (!job.Place.IsHere())
            {
                job.StandBy?.Invoke();
                _failures = null;
            }
            else if (job.IsDue())
            {
                await job.RunAsync(_end.Token);
                OnSuccess();
            }
        }
        catch (ObjectDisposedException) when (!HasServices())
        {
            await _end.CancelAsync();
        }
        catch (Exception failure) when (!_end.IsCancellationRequested)
        {
            OnFailure(failure);
        }
    }

    private async Task WaitAsync(TimeSpan interval)
    {
        for (var left = interval; left > TimeSpan.Zero && !_end.IsCancellationRequested; left -= WaitMax)
        {
            var step = TimeSpan.FromTicks(Math.Clamp(left.Ticks, TimeSpan.TicksPerMillisecond, WaitMax.Ticks));
            await Task.Delay(step, time, _end.Token).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private void OnSuccess()
    {
        var wasLasting = _failures is { IsLasting: true };
        _failures = null;
        if (job.Place != JobPlace.Lease)
        {
            Record(problem: null);
        }

        if (wasLasting)
        {
            LogRecovered(job.Name);
        }
    }

    private void OnFailure(Exception failure)
    {
        var now = time.GetTimestamp();
        var before = _failures ?? new(now, now, IsLasting: false);
        _failures = new(before.First, now, IsLasting: time.GetElapsedTime(before.First, now) >= job.Tolerance);
        Record(failure.Message);
        if (_failures.IsLasting && !before.IsLasting)
        {
            LogKeepsFailing(failure, job.Name);
        }

        var wasJustLogged = _loggedAt is { } at && time.GetElapsedTime(at) < Retry;
        if (wasJustLogged || (Outages.IsOutage(failure) && !job.LogsOutages))
        {
            return;
        }

        _loggedAt = now;
        if (job.LogFailure is { } log)
        {
            log(failure);
        }
        else
        {
            LogFailed(failure, job.Name);
        }
    }

    private void Record(string? problem) => _results = problem is null
        ? _results with { LastSuccess = time.GetUtcNow() }
        : _results with { LastFailure = time.GetUtcNow(), LastError = problem };

    [LoggerMessage(2840, LogLevel.Warning, "The background job '{Job}' has failed, and will run again.")]
    private partial void LogFailed(Exception failure, string job);

    [LoggerMessage(2841, LogLevel.Warning, "The background job '{Job}' keeps failing, so this silo is degraded.")]
    private partial void LogKeepsFailing(Exception failure, string job);

    [LoggerMessage(2842, LogLevel.Information, "The background job '{Job}' works again.")]
    private partial void LogRecovered(string job);

    /// <summary>The timestamps of the failures since the last success.</summary>
    private sealed record Failures(long First, long Last, bool IsLasting);
}
