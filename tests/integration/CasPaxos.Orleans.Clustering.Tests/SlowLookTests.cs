using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>A suspect may come back while its observer waits for a roll call (rule F7).</summary>
public sealed class SlowLookTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    private Failover.Suspicion _suspicion = Failover.Suspicion.New;
    private TimeSpan _now;

    [Fact]
    public void Quick_looks_end_in_an_eviction_after_the_limit_and_the_grace()
    {
        Assert.Null(Look(times: 17, seconds: 1));

        Assert.Equal(EvictionCause.Silence, Look(times: 1, seconds: 1));
    }

    [Fact]
    public void A_suspect_that_was_last_asked_within_the_limit_is_asked_again_after_a_slow_look()
    {
        Look(times: 15, seconds: 1);

        Assert.Null(Look(times: 1, seconds: 4));
        Assert.Equal(EvictionCause.Silence, Look(times: 1, seconds: 4));
    }

    [Fact]
    public void Slow_looks_delay_an_eviction_by_only_one_look()
    {
        Assert.Null(Look(times: 5, seconds: 4.5));

        Assert.Equal(EvictionCause.Silence, Look(times: 1, seconds: 4.5));
    }

    /// <summary>The silence counts from the end of the first look.</summary>
    private EvictionCause? Look(int times, double seconds)
    {
        for (var i = 0; i < times; i++)
        {
            _suspicion = _suspicion.AtNextRound(_now);
            _now += TimeSpan.FromSeconds(seconds);
            _suspicion = _suspicion.AfterLook(_now, DateTime.UnixEpoch);
        }

        return _suspicion.FindCause(_now, Limit);
    }
}
