using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Runs jobs in virtual time, on the thread of the test.</summary>
public sealed class JobRunnerTests : IDisposable
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(10);

    private readonly ManualClock _time = new();
    private readonly HealthSources _health = new([]);
    private readonly List<(int Id, Exception? Failure)> _log = [];
    private readonly JobRunner _runner;
    private Exception? _failure;
    private int _runs;

    public JobRunnerTests() => _runner = new(_time, new Inline(), new Log(_log)) { FindHealth = () => _health };

    private BackgroundJob Job => new("test", Step, _ =>
    {
        _runs++;
        return _failure is null ? Task.CompletedTask : throw _failure;
    });

    public void Dispose() => _runner.Dispose();

    [Fact]
    public void A_job_that_throws_is_logged_with_its_exception_and_runs_again()
    {
        var failure = _failure = new OperationCanceledException("Not by the runner.");
        _runner.Add(Job).Start();

        Pass(3, Step);
        _failure = null;
        Pass(1, Step);

        var (status, now) = (Assert.Single(_runner.Describe()), _time.GetUtcNow());
        Assert.Equal(4, _runs);
        Assert.Equal([(2840, failure)], _log);
        Assert.Equal((now, now - Step, failure.Message), (status.LastSuccess, status.LastFailure, status.LastError));
        Assert.Empty(_health.All);
    }

    [Fact]
    public void A_job_ends_quietly_if_the_services_of_its_own_silo_are_disposed()
    {
        var (gone, isDisposed) = (new ObjectDisposedException(nameof(IServiceProvider)), true);
        using var runner = new JobRunner(_time, new Inline(), new Log(_log))
        {
            FindHealth = () => isDisposed ? throw gone : _health,
        };
        _failure = gone;
        runner.Add(Job).Start();
        Pass(3, Step);
        Assert.Equal((1, 0), (_runs, _log.Count));

        isDisposed = false;
        runner.Add(Job).Start();
        Pass(3, Step);

        Assert.Equal((4, 1), (_runs, _log.Count));
    }

    [Fact]
    public async Task A_lasting_failure_degrades_the_health_until_the_job_works_again()
    {
        _failure = new IOException("The disk of db1 is gone.");
        _runner.Add(Job).Start();
        using var looks = new HealthLooks(_health, _time);
        var check = new ReadinessCheck(looks, []);

        Pass(7, Step);
        var result = await check.CheckHealthAsync(new() { Registration = new("ready", check, null, null) });
        _failure = null;
        Pass(1, Step);

        Assert.Equal(HealthStatus.Degraded, result.Status);
        Assert.Contains("The background job 'test' keeps failing.", result.Description, StringComparison.Ordinal);
        Assert.Empty(_health.All);
        Assert.Equal([2840, 2841, 2840, 2842], _log.Select(static entry => entry.Id));
    }

    [Fact]
    public void A_missing_quorum_is_logged_only_when_it_lasts()
    {
        _failure = new RegisterUnavailableException(new RegisterKey("any"), new("No quorum."));
        _runner.Add(Job).Start();

        Pass(20, Step);

        Assert.Equal([(2841, _failure)], _log);
    }

    [Fact]
    public void A_job_survives_a_failing_choice_of_its_silo_and_leaves_no_alarm_when_it_moves()
    {
        bool? isHere = null;
        var standBys = 0;
        _runner.Add(Job with { Place = JobPlace.Caretaker(() => isHere!.Value), StandBy = () => standBys++ }).Start();

        Pass(7, Step);
        Assert.True(Assert.Single(_runner.Describe()).IsFailing);
        isHere = false;
        Pass(1, Step);
        Assert.Equal((0, 0, 0), (_runs, _runner.Describe().Length, _health.All.Length));
        isHere = true;
        Pass(1, Step);
        Assert.Equal((1, 1), (_runs, standBys));
    }

    [Fact]
    public void An_interval_that_timers_refuse_is_kept_and_a_failure_does_not_wait_for_it()
    {
        _failure = new IOException();
        _runner.Add(Job with { Interval = TimeSpan.FromDays(60) }).Start();

        Pass(59, TimeSpan.FromDays(1));
        Assert.Equal(0, _runs);
        Pass(1, TimeSpan.FromDays(1));
        Assert.Equal(1, _runs);
        Pass(1, TimeSpan.FromMinutes(1));
        Assert.Equal(2, _runs);
    }

    [Fact]
    public async Task A_job_that_hangs_delays_no_other_and_stops_quietly()
    {
        var hanging = _runner.Add(new("hanging", Step, static stop => Task.Delay(Timeout.Infinite, stop)));
        hanging.Start();
        _runner.Add(Job).Start();
        _runner.Add(Job with { Interval = TimeSpan.Zero, StartsAtOnce = true }).Start();

        Pass(3, Step);
        await hanging.StopAsync(default);

        Assert.Equal((3, "test"), (_runs, Assert.Single(_runner.Describe()).Name));
        Assert.Empty(_log);
    }

    private void Pass(int steps, TimeSpan step)
    {
        for (var done = 0; done < steps; done++)
        {
            _time.Advance(step);
        }
    }

    private sealed class Inline : TaskScheduler
    {
        protected override void QueueTask(Task task)
        {
            var context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            TryExecuteTask(task);
            SynchronizationContext.SetSynchronizationContext(context);
        }

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }

    private sealed class Log(List<(int, Exception?)> entries) : ILogger
    {
        public bool IsEnabled(LogLevel logLevel) => true;

        IDisposable? ILogger.BeginScope<TState>(TState state) => null;

        void ILogger.Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) => entries.Add((eventId.Id, exception));
    }
}
