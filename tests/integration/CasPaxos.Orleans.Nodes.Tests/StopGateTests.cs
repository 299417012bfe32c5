using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>How long a node serves its slot after its silo has left.</summary>
public sealed class StopGateTests
{
    private readonly ManualClock _time = new();
    private readonly MemoryMembership _table = new();

    [Theory]
    [InlineData(SiloStatus.Dead, true, 0)]
    [InlineData(SiloStatus.Active, true, 5)]
    [InlineData(SiloStatus.Active, false, 20)]
    [InlineData(SiloStatus.Joining, false, 20)]
    [InlineData(SiloStatus.ShuttingDown, true, 100)]
    public async Task A_node_stays_as_long_as_the_other_silo_needs_it(SiloStatus other, bool hasQuorum, int seconds)
    {
        var (silo, began) = (_table.Add(port: 1, other), _time.GetTimestamp());
        var lastLook = TimeSpan.Zero;
        _table.Reading = () =>
        {
            // Each read takes a while, as on stores that all grains write to.
            _time.Advance(_table.Reads == 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(4800));
            lastLook = _time.GetElapsedTime(began);
            silo.Status = lastLook.TotalSeconds >= 100 ? SiloStatus.Dead : other;
        };

        await new StopGate(_table, _ => hasQuorum, new PausesTakeNoTime(_time), NullLogger.Instance)
            .WaitAsync(CancellationToken.None);

        Assert.Equal(seconds, lastLook.TotalSeconds, tolerance: 0.01);
    }

    [Theory]
    [InlineData(3, 10)]
    [InlineData(100, 4)]
    public async Task A_node_outlasts_a_few_failed_reads_while_a_silo_is_leaving_but_not_a_lost_quorum(
        int failures, int looks)
    {
        var (silo, looked) = (_table.Add(port: 1, SiloStatus.ShuttingDown), -1);
        _table.Reading = () =>
        {
            _time.Advance(TimeSpan.FromSeconds(5));
            silo.Status = ++looked < 10 ? SiloStatus.ShuttingDown : SiloStatus.Dead;
            _ = looked > 0 && looked <= failures ? throw new RegisterGrainUnavailableException("slow") : 0;
        };

        await new StopGate(_table, _ => true, new PausesTakeNoTime(_time), NullLogger.Instance)
            .WaitAsync(CancellationToken.None);

        Assert.Equal(looks, looked);
    }

    [Fact]
    public async Task A_node_stays_for_a_leaving_silo_for_twenty_seconds_after_the_limit_of_its_host()
    {
        _table.Add(port: 1, SiloStatus.ShuttingDown);
        var waiting = new StopGate(_table, _ => true, _time, NullLogger.Instance)
            .WaitAsync(new CancellationToken(canceled: true));

        _time.Advance(TimeSpan.FromSeconds(19));
        Assert.False(waiting.IsCompleted);

        _time.Advance(TimeSpan.FromSeconds(1));
        await waiting.WaitAsync(TimeSpan.FromMinutes(3));
    }

    /// <summary>A clock whose timers advance it, and are due at once.</summary>
    private sealed class PausesTakeNoTime(ManualClock clock) : TimeProvider
    {
        public override long TimestampFrequency => clock.TimestampFrequency;

        public override long GetTimestamp() => clock.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var isPause = dueTime != Timeout.InfiniteTimeSpan;
            clock.Advance(isPause ? dueTime : TimeSpan.Zero);
            return System.CreateTimer(callback, state, isPause ? TimeSpan.Zero : dueTime, period);
        }
    }
}
