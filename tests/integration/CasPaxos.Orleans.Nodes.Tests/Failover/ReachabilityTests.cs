using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

/// <summary>One silo's view of its peers, second by second (rules F12 and F13).</summary>
public sealed class ReachabilityTests
{
    private readonly Reachability<char> _view = new(ReachRules.LimitFor(EvictionRules.PauseLimitDefault));
    private TimeSpan _now;
    private int _calls;

    [Fact]
    public void A_healthy_cluster_needs_no_call_and_no_check()
    {
        Pass(100, silent: "");

        Assert.Equal((0, false), (_calls, _view.NeedsCheck));
    }

    [Theory]
    [InlineData("a", 47)]
    [InlineData("ab", 54)]
    public void Peers_must_go_after_the_limit_and_later_if_there_are_several(string silent, int seconds)
    {
        Pass(seconds - 1, silent);
        Assert.Empty(_view.FindUseless(_now));

        Pass(1, silent);
        Assert.Equal(silent, string.Concat(_view.FindUseless(_now)));

        // Of several, none is told that it is missed, and none goes by the word of this silo alone.
        Assert.Equal(silent.Length > 1, _view.NeedsConfirmation(_now));
        Assert.Equal(silent.Length > 1 ? "" : silent, string.Concat(_view.FindMissed(_now)));
    }

    [Fact]
    public void One_answer_ends_the_doubt()
    {
        Pass(44, "a");
        Pass(1, silent: "");
        Pass(44, "a");

        Assert.Empty(_view.FindUseless(_now));
    }

    [Fact]
    public void Late_checks_delay_an_eviction_only_by_their_gaps()
    {
        for (var stalls = 0; stalls < 2; stalls++)
        {
            Pass(20, "a");
            _now += TimeSpan.FromSeconds(6);
        }

        Pass(8, "a");
        Assert.Empty(_view.FindUseless(_now));

        Pass(1, "a");
        Assert.Equal('a', Assert.Single(_view.FindUseless(_now)));
    }

    [Fact]
    public void The_time_between_close_stalls_does_not_count_while_most_peers_are_silent()
    {
        for (var stalls = 0; stalls < 20; stalls++)
        {
            Pass(4, "abc");
            _now += TimeSpan.FromSeconds(6);
        }

        Pass(7, "a");
        Assert.Empty(_view.FindUseless(_now));
    }

    [Theory]
    [InlineData(6, 7)]
    [InlineData(20, 46)]
    public void A_peer_gets_the_time_for_an_answer_after_a_stall_and_all_its_time_after_an_outage(int gap, int left)
    {
        Pass(46, "a");
        _now += TimeSpan.FromSeconds(gap);
        Pass(left - 1, "a");
        Assert.Empty(_view.FindUseless(_now));

        Pass(1, "a");
        Assert.Equal('a', Assert.Single(_view.FindUseless(_now)));
    }

    [Fact]
    public void An_old_connection_gets_two_more_minutes_after_a_cut()
    {
        Pass(40, "a");
        Pass(125, "a", connects: true);
        Assert.Empty(_view.FindUseless(_now));

        Pass(7, "a", connects: true);
        Assert.Equal('a', Assert.Single(_view.FindUseless(_now)));
    }

    [Fact]
    public void A_peer_that_keeps_answering_late_gets_no_time_for_an_old_connection()
    {
        Pass(10, "a");
        Pass(37, "a", connects: true);
        _view.OnLateAnswer('a');
        _view.OnLateAnswer('a');
        Assert.Empty(_view.FindUseless(_now));

        _view.OnLateAnswer('a');
        Assert.Equal('a', Assert.Single(_view.FindUseless(_now)));
    }

    [Fact]
    public void A_peer_that_only_accepts_connections_must_go_if_its_heartbeat_connection_rules_out_a_cut()
    {
        Pass(54, "ad", connects: true);

        Assert.Equal('a', Assert.Single(_view.FindUseless(_now)));
    }

    [Fact]
    public void A_silo_that_reaches_nobody_evicts_nobody_and_is_cut_off_only_while_others_miss_it()
    {
        Pass(600, "abcd");
        Assert.Empty(_view.FindUseless(_now).Concat(_view.FindMissed(_now)));
        Assert.False(_view.IsCutOff(_now));

        _view.OnMissed(_now);
        Assert.True(_view.IsCutOff(_now));

        Pass(11, "abcd");
        Assert.False(_view.IsCutOff(_now));
    }

    [Fact]
    public void A_silo_of_a_large_cluster_learns_in_time_that_most_are_unreachable()
    {
        var (view, peers) = (new Reachability<int>(ReachRules.LimitMin), Enumerable.Range(0, 300).ToList());
        for (; _now < TimeSpan.FromMinutes(1); _now += TimeSpan.FromSeconds(1))
        {
            view.BeginRound(_now, peers, static peer => peer < ReachRules.ObserversMax);
            view.OnCheck(_now);

            Assert.Empty(view.FindUseless(_now));
        }
    }

    private void Pass(int seconds, string silent, bool connects = false)
    {
        for (; seconds > 0; seconds--)
        {
            _now += TimeSpan.FromSeconds(1);
            foreach (var peer in _view.BeginRound(_now, [.. "abcd"], silent.Contains))
            {
                _calls++;
                if (!silent.Contains(peer))
                {
                    _view.OnAnswer(peer);
                }
                else if (connects)
                {
                    _view.OnConnected(_now, peer, isHeard: peer != 'd');
                }
            }

            if (_view.NeedsCheck)
            {
                _view.OnCheck(_now);
            }
        }
    }
}
