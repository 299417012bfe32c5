using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>When an observer skips its own heartbeat request (rule F7). Silos are letters.</summary>
public sealed class RequestSharingTests
{
    private readonly RequestSharing<char, int> _sharing = new();
    private int _register;

    [Theory]
    [InlineData(300, true)]
    [InlineData(301, false)]
    public void The_call_of_another_observer_counts_only_after_a_slow_one(int milliseconds, bool callsAgain)
    {
        Assert.True(Calls("a", milliseconds));
        _register++;

        Assert.Equal(callsAgain, Calls("a"));
    }

    [Fact]
    public void The_observer_does_not_take_its_own_call_for_that_of_another()
    {
        Calls("a", milliseconds: 400);

        Assert.True(Calls("a"));
        Assert.True(Calls("a"));
    }

    [Fact]
    public void Each_call_of_another_observer_stands_in_for_one_check()
    {
        Calls("a", milliseconds: 400);

        _register++;
        Assert.False(Calls("a"));
        _register++;
        Assert.False(Calls("a"));
        Assert.True(Calls("a"));
    }

    [Theory]
    [InlineData("a", false)]
    [InlineData("abc", true)]
    public void The_first_call_for_a_silent_silo_is_the_observers_own(string silent, bool calls)
    {
        Calls("ab", milliseconds: 400);
        _register++;

        Assert.Equal(calls, Calls(silent));
    }

    [Fact]
    public void A_silo_that_has_answered_in_between_gets_a_first_call_again()
    {
        Calls("ab", milliseconds: 400);
        _register++;
        Calls("a");
        _register++;

        Assert.True(Calls("ab"));
    }

    [Fact]
    public void Nothing_is_shared_after_a_round_without_a_heartbeat_request()
    {
        Calls("a", milliseconds: 400);
        _register++;

        _sharing.BeginRound();

        Assert.True(Calls("a"));
    }

    [Fact]
    public void Nothing_is_shared_after_a_failed_look()
    {
        Calls("a", milliseconds: 400);
        _register++;

        _sharing.OnFailure();

        Assert.True(Calls("a"));
    }

    [Fact]
    public void Calls_count_as_slow_until_no_suspect_is_left()
    {
        Calls("a", milliseconds: 400);
        Calls("a", milliseconds: 1);
        Assert.True(_sharing.IsSlow);

        _sharing.OnCalm();

        Assert.False(_sharing.IsSlow);
    }

    /// <summary>Runs a round, and returns true if the observer has called the roll itself.</summary>
    private bool Calls(string silent, int milliseconds = 1)
    {
        _sharing.BeginRound();
        if (_sharing.TryShare(_register, [.. silent]))
        {
            return false;
        }

        _register++;
        _sharing.OnRequested(TimeSpan.FromMilliseconds(milliseconds));
        if (_sharing.IsSlow)
        {
            _sharing.OnRead(_register, [.. silent]);
        }

        return true;
    }
}
