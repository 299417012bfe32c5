using CasPaxos.Registers.Proposers;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>The limit admits as many attempts as end soon (rule 24).</summary>
public sealed class AttemptLimitTests
{
    private const int Most = 1_000;

    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(400);

    private readonly ManualClock _time = new();
    private readonly AttemptLimit _limit;
    private bool _isCold;

    public AttemptLimitTests() => _limit = new AttemptLimit(Most, _time, () => _isCold);

    [Fact]
    public void Quick_attempts_raise_it_to_what_the_options_allow()
    {
        for (var i = 0; i < 2 * Most; i++)
        {
            End(Quick);
        }

        Assert.Equal(Most, _limit.Current);
    }

    [Fact]
    public void It_is_not_raised_where_it_was_not_reached()
    {
        var before = _limit.Current;
        for (var i = 0; i < Most; i++)
        {
            End(Quick, inside: before / 2);
        }

        Assert.Equal(before, _limit.Current);
    }

    [Fact]
    public void Slow_attempts_lower_it_but_not_to_nothing()
    {
        End(Quick, inside: 1);
        for (var i = 0; i < 20; i++)
        {
            End(Slow);
        }

        Assert.Equal(64, _limit.Current);
        End(Quick);
        Assert.Equal(65, _limit.Current);
    }

    [Theory]
    [InlineData(true, 16)]
    [InlineData(false, 64)]
    public void Only_overloaded_disks_get_very_few_attempts_and_they_recover(bool isCold, int least)
    {
        _isCold = isCold;
        for (var i = 1; i <= 500; i++)
        {
            End(i % 5 == 0 ? 10 * Slow : Quick); // Most rows are cached.
        }

        Assert.Equal(least, _limit.Current);
        Enumerable.Repeat(Quick, 200).ToList().ForEach(quick => End(quick));
        Assert.InRange(_limit.Current, 128, Most);
    }

    [Fact]
    public void An_attempt_that_has_waited_seconds_for_cold_disks_lowers_it_in_one_step()
    {
        _isCold = true;
        End(Quick, inside: 1);

        End(TimeSpan.FromSeconds(4));

        Assert.Equal(32, _limit.Current);
    }

    [Fact]
    public void Distant_cold_stores_do_not_count_as_overloaded()
    {
        _isCold = true;
        var before = _limit.Current;

        for (var i = 1; i <= 500; i++)
        {
            End(i % 5 == 0 ? Slow : 2 * Slow); // One or two round trips.
        }

        Assert.InRange(_limit.Current, before, Most);
    }

    [Fact]
    public void A_queue_at_cold_disks_does_not_keep_growing_although_it_delays_every_attempt()
    {
        _isCold = true;
        var highest = 0;

        for (var i = 0; i < 20 * Most; i++)
        {
            End(_limit.Current * Quick);
            highest = Math.Max(highest, _limit.Current);
        }

        Assert.InRange(highest, 16, Most / 2);
    }

    [Fact]
    public void Cold_stores_that_have_moved_far_away_get_their_attempts_back()
    {
        _isCold = true;
        End(Quick);

        for (var i = 0; i < 500; i++)
        {
            End(2 * Slow);
        }

        Assert.InRange(_limit.Current, 128, Most);
    }

    [Fact]
    public void Attempts_that_were_slow_together_lower_it_once()
    {
        End(Quick, inside: 1);
        var before = _limit.Current;
        var began = _time.GetTimestamp();
        _time.Advance(Slow);

        for (var i = 0; i < 100; i++)
        {
            _limit.Ended(began, before);
        }

        Assert.InRange(_limit.Current, before / 2, before - 1);
    }

    // If the servers are far away, every attempt takes long. This does not mean that there are too many attempts.
    [Fact]
    public void What_takes_long_for_all_is_not_slow()
    {
        for (var i = 0; i < 2 * Most; i++)
        {
            End(Slow);
        }

        Assert.InRange(_limit.Current, Most / 8, Most);
        End(3 * Slow + Quick);
        Assert.InRange(_limit.Current, 64, 0.9 * Most);
    }

    [Fact]
    public void It_is_never_above_what_the_options_allow()
    {
        var limit = new AttemptLimit(1, _time);
        var began = _time.GetTimestamp();
        _time.Advance(Quick);
        limit.Ended(began, 1);
        Assert.Equal(1, limit.Current);
        _time.Advance(Slow);
        limit.Ended(began, 1);
        Assert.Equal(1, limit.Current);
    }

    private void End(TimeSpan after, int inside = Most)
    {
        var began = _time.GetTimestamp();
        _time.Advance(after);
        _limit.Ended(began, inside);
    }
}
