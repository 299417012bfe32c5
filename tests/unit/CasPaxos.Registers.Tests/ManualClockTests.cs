using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>The timers of the tests' clock allow what those of the system allow.</summary>
public sealed class ManualClockTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Never = Timeout.InfiniteTimeSpan;

    private readonly ManualClock _time = new();
    private int _fired;

    /// <summary>A deadline sets its timer again while the caller, who has its answer, disposes of it.</summary>
    [Fact]
    public async Task A_timer_that_is_changed_during_its_disposal_never_fires()
    {
        var timers = Enumerable.Range(0, 20_000).Select(_ => Start()).ToList();
        var changing = 0;

        var changes = Task.Run(() =>
        {
            for (var i = 0; i < timers.Count; i++)
            {
                Volatile.Write(ref changing, i);
                timers[i].Change(Second, Never);
                timers[i].Change(Second, Never);
            }
        });
        for (var i = 0; i < timers.Count; i++)
        {
            while (Volatile.Read(ref changing) < i && !changes.IsCompleted)
            {
                Thread.Yield();
            }

            timers[i].Dispose();
        }

        await changes;
        _time.Advance(Second);

        Assert.Equal(0, _fired);
        Assert.False(timers[0].Change(Second, Never));
    }

    [Fact]
    public void A_changed_timer_fires_only_at_its_new_time()
    {
        using var timer = Start();
        timer.Change(Second, Never);
        timer.Change(2 * Second, Never);

        _time.Advance(Second);
        Assert.Equal(0, _fired);
        _time.Advance(Second);
        Assert.Equal(1, _fired);
    }

    private ITimer Start() => _time.CreateTimer(_ => Interlocked.Increment(ref _fired), state: null, Never, Never);
}
