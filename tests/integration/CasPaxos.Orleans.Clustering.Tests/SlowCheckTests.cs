using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>A suspect may come back while its observer waits for a heartbeat request (rule F7).</summary>
public sealed class SlowCheckTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    private Failover.Suspicion _suspicion = Failover.Suspicion.New;
    private TimeSpan _now;

    [Fact]
    public void Quick_checks_end_in_an_eviction_after_the_limit_and_the_grace()
    {
        Assert.Null(Check(times: 17, seconds: 1));

        Assert.Equal(EvictionCause.Silence, Check(times: 1, seconds: 1));
    }

    [Fact]
    public void A_suspect_that_was_last_asked_within_the_limit_is_asked_again_after_a_slow_check()
    {
        Check(times: 15, seconds: 1);

        Assert.Null(Check(times: 1, seconds: 4));
        Assert.Equal(EvictionCause.Silence, Check(times: 1, seconds: 4));
    }

    [Fact]
    public void Slow_checks_delay_an_eviction_by_only_one_check()
    {
        Assert.Null(Check(times: 5, seconds: 4.5));

        Assert.Equal(EvictionCause.Silence, Check(times: 1, seconds: 4.5));
    }

    /// <summary>The silence counts from the end of the first check.</summary>
    private EvictionCause? Check(int times, double seconds)
    {
        for (var i = 0; i < times; i++)
        {
            _suspicion = _suspicion.AtNextRound(_now);
            _now += TimeSpan.FromSeconds(seconds);
            _suspicion = _suspicion.AfterCheck(_now, DateTime.UnixEpoch);
        }

        return _suspicion.FindCause(_now, Limit);
    }
}
