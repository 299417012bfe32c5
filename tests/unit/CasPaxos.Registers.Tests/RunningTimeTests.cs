using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>The clock of waits stands still while the pulses of its process do not run.</summary>
public sealed class RunningTimeTests
{
    private readonly ManualClock _real = new();
    private readonly Queue<Action> _pool = new();
    private readonly RunningTime _time;

    public RunningTimeTests() => _time = new RunningTime(_real, _pool.Enqueue);

    [Fact]
    public void A_stall_counts_only_briefly_also_before_the_next_pulse_has_run()
    {
        var began = _time.GetTimestamp();

        Run(seconds: 1);
        _real.Advance(TimeSpan.FromMinutes(1));
        var afterStall = _time.GetElapsedTime(began);
        _pool.Dequeue()();
        Run(seconds: 2);

        Assert.Equal(TimeSpan.FromSeconds(1) + RunningTime.GapMax, afterStall);
        Assert.Equal(TimeSpan.FromSeconds(3) + RunningTime.GapMax, _time.GetElapsedTime(began));
    }

    [Fact]
    public void A_timer_fires_after_its_time_without_the_stall()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5), _time);

        _real.Advance(TimeSpan.FromSeconds(7));
        Run(seconds: 4);
        Assert.False(limit.IsCancellationRequested);

        Run(seconds: 1);
        Assert.True(limit.IsCancellationRequested);
    }

    [Fact]
    public void A_wait_ends_even_if_the_process_stalls_again_and_again()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5), _time);

        for (var stalls = 0; stalls < 15; stalls++)
        {
            _real.Advance(TimeSpan.FromSeconds(10));
            _pool.Dequeue()();
        }

        Assert.True(limit.IsCancellationRequested);
    }

    [Fact]
    public void A_process_whose_threads_always_lag_loses_little_more_than_the_limit_of_its_debt()
    {
        Lag(pulses: 30);
        var (began, reallyBegan) = (_time.GetTimestamp(), _real.GetTimestamp());

        Lag(pulses: 100);

        Assert.InRange(_time.GetElapsedTime(began) / _real.GetElapsedTime(reallyBegan), 0.75, 0.85);
        Assert.InRange(_real.GetElapsedTime(began, reallyBegan), TimeSpan.Zero, 2 * RunningTime.DebtLimit);
    }

    [Theory]
    [InlineData(7, 3, 3)]
    [InlineData(3600, 21, 2)]
    public void Pauses_with_time_between_them_count_only_briefly(int pause, int between, int pauses)
    {
        var began = _time.GetTimestamp();

        for (var i = 0; i < pauses; i++)
        {
            _real.Advance(TimeSpan.FromSeconds(pause));
            _pool.Dequeue()();
            Run(between);
        }

        Assert.InRange(_time.GetElapsedTime(began).TotalSeconds, pauses * between, pauses * (between + 0.5));
    }

    [Fact]
    public void A_pause_soon_after_a_long_one_does_not_use_up_the_wait_for_a_silent_quorum()
    {
        _real.Advance(TimeSpan.FromSeconds(40));
        Run(seconds: 3);
        using var limit = new CancellationTokenSource(Proposers.Deadline.SilenceMax, _time);

        _real.Advance(TimeSpan.FromSeconds(6));
        Run(seconds: 1);

        Assert.False(limit.IsCancellationRequested);
    }

    [Fact]
    public void A_periodic_timer_keeps_its_period()
    {
        var (fired, second) = (0, TimeSpan.FromSeconds(1));
        using var timer = _time.CreateTimer(_ => fired++, state: null, second, second);

        Run(seconds: 3);

        Assert.Equal(3, fired);
    }

    private void Lag(int pulses)
    {
        for (var i = 0; i < pulses; i++)
        {
            _real.Advance(TimeSpan.FromSeconds(2.2));
            _pool.Dequeue()();
        }
    }

    private void Run(int seconds)
    {
        for (var step = 0; step < 10 * seconds; step++)
        {
            _real.Advance(TimeSpan.FromMilliseconds(100));
            while (_pool.TryDequeue(out var pulse))
            {
                pulse();
            }
        }
    }
}
