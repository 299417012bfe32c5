using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Timers that fire late, twice or never, and pauses. No caller waits forever.</summary>
public sealed class TimerTests
{
    private static readonly ProposerSettings Settings = ProposerSettings.Default;

    // T-P13
    [Fact]
    public void The_first_conflict_is_followed_by_an_attempt_without_delay()
    {
        var proposer = new Cluster().Proposer();
        proposer.Submit(Put("x"));

        Refuse(proposer, counter: 10);

        Assert.Equal(2, proposer.Rounds<AcceptorRequest.Prepare>());
        Assert.All(proposer.Delays, delay => Assert.True(delay >= Settings.StragglerTimeout));
    }

    // T-P13
    [Fact]
    public void Pauses_grow_and_are_capped_and_come_from_the_seed()
    {
        var delays = Pauses();

        Assert.Equal(delays, Pauses());
        Assert.All(delays, delay => Assert.InRange(delay, TimeSpan.FromTicks(1), Settings.BackoffMax));
        Assert.All(delays.Take(2), delay => Assert.True(delay <= 4 * Settings.BackoffBase));
        Assert.Contains(delays, delay => delay > Settings.BackoffMax / 2);
        Assert.True(delays.Distinct().Count() > 30);
    }

    // T-P13: with pauses of a few milliseconds, attempts of 100 ms overlap again and again.
    [Fact]
    public void Pauses_after_conflicts_are_longer_while_attempts_take_long()
    {
        var usual = Pauses(TimeSpan.FromMilliseconds(2));
        var slow = Pauses(TimeSpan.FromMilliseconds(100));
        var timedOut = Pauses(TimeSpan.FromSeconds(30));

        Assert.Equal(Pauses(), usual);
        Assert.InRange(slow[0], 5 * usual[0], TimeSpan.FromMilliseconds(50));
        Assert.InRange(slow.Max(), TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(200));
        Assert.InRange(timedOut.Max(), slow.Max(), Settings.PhaseTimeout / 2);
    }

    // T-P13: success makes the next pause short again.
    [Fact]
    public void Pauses_begin_anew_after_a_success()
    {
        var proposer = new Cluster().Proposer();
        proposer.Submit(Put("x"));
        for (var i = 0; i < 20; i++)
        {
            proposer.Fail(mayHaveTakenEffect: false, 0, 1, 2);
            proposer.Fire();
        }

        proposer.Run();
        proposer.Submit(Put("y"));
        proposer.Fail(mayHaveTakenEffect: false, 0, 1, 2);

        Assert.True(proposer.Delays[^1] <= Settings.BackoffBase);
    }

    // The acceptors are slower than the first timeout. If it never grew, every phase would end without an answer, and
    // the next ballot would outbid it.
    [Fact]
    public void Phases_without_an_answer_wait_longer_each_time_and_as_at_first_after_a_success()
    {
        var proposer = new Cluster().Proposer();
        proposer.Submit(Put("x"));
        for (var i = 0; i < 9; i++)
        {
            proposer.Fire(); // In turns, the end of a phase and the end of the pause after it.
        }

        var silent = proposer.Delays.Where(delay => delay >= Settings.PhaseTimeout).ToList();
        proposer.Fire();
        proposer.Run();
        proposer.Submit(Put("y"));

        Assert.Equal([1, 2, 4, 8, 8], silent.Select(delay => (int)(delay / Settings.PhaseTimeout)));
        Assert.Equal(Settings.PhaseTimeout, proposer.Delays[^1]);
    }

    // T-P13: the winner of a conflict continues in the meantime, and uses one ballot for each round.
    [Fact]
    public void After_a_failure_the_next_ballot_is_ahead_of_the_winner_by_the_time_that_was_lost()
    {
        var proposer = new Cluster().Proposer();
        proposer.Submit(Put("x"));

        Refuse(proposer, counter: 10); // Without a delay.
        var atOnce = proposer.Ballots.Last().Counter;
        Refuse(proposer, counter: 1_000_000);
        proposer.Fire();

        var baseTime = (long)Settings.BackoffBase.TotalMicroseconds;
        Assert.Equal(10 + baseTime + 1, atOnce);
        Assert.Equal(
            1_000_000 + baseTime + (long)proposer.Delays[^2].TotalMicroseconds + 1, proposer.Ballots.Last().Counter);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1_999)]
    [InlineData(2_000)]
    [InlineData(2_001)]
    public void Counters_near_the_greatest_are_neither_wrapped_nor_taken_back(long below)
    {
        var proposer = new Cluster().Proposer(counter: Ballot.CounterMax - 10_000);
        var ticket = proposer.Submit(Put("x"));

        Refuse(proposer, Ballot.CounterMax - below);

        var next = proposer.Ballots.Last().Counter;
        Assert.Null(proposer.Answer(ticket)); // A lead is not worth the last ballots.
        Assert.InRange(next, Ballot.CounterMax - below + 1, Ballot.CounterMax);
    }

    // f: every timer that was ever set fires again at the end, and in the middle.
    [Fact]
    public void Timers_that_were_replaced_change_nothing()
    {
        var cluster = new Cluster();
        var proposer = cluster.Proposer();
        var ticket = proposer.Submit(Append("x"));
        proposer.Exchange(0);
        var sent = proposer.Sent.Count;
        proposer.Exchange(1);
        FireOlder(proposer);
        proposer.Exchange(0);
        FireOlder(proposer);
        proposer.Exchange(1);
        FireOlder(proposer);
        proposer.Fire(); // The last timer, after the end.
        proposer.Fire();

        Assert.Equal("x", Show(proposer.Answer(ticket)));
        Assert.Equal(sent + 3, proposer.Sent.Count);
        Assert.True(proposer.Core.IsIdle);
    }

    // f: the same timer twice.
    [Fact]
    public void A_timer_that_fires_twice_counts_once()
    {
        var proposer = new Cluster().Proposer();
        proposer.Submit(Append("x"));
        var timer = proposer.Timer!.Timer;

        proposer.Fire(timer);
        proposer.Fire(timer);

        Assert.Equal(1, proposer.Core.Statistics.FailedAttempts);
        Assert.Equal(1, proposer.Rounds<AcceptorRequest.Prepare>());
    }

    // f: a pause ends only when its own timer fires.
    [Fact]
    public void During_a_pause_nothing_is_sent()
    {
        var proposer = new Cluster().Proposer();
        proposer.Submit(Append("x"));
        var phase = proposer.Timer!.Timer;
        proposer.Fail(mayHaveTakenEffect: false, 0, 1, 2);
        var sent = proposer.Sent.Count;

        proposer.Submit(Append("y"));
        proposer.Fire(phase);
        Assert.Equal(sent, proposer.Sent.Count);

        proposer.Fire();
        Assert.Equal(sent + 3, proposer.Sent.Count);
    }

    // After a refusal, the attempt waits a short time for the other slots, and not for the whole phase.
    [Fact]
    public void After_a_refusal_the_others_get_a_short_time_only()
    {
        var proposer = new Cluster(slots: 5).Proposer();
        proposer.Submit(Append("x"));

        proposer.Tell(0, 1, new AcceptorReply.Refused(B(9, 9), B(9, 9)));
        Assert.Equal(Settings.StragglerTimeout, proposer.Delays[^1]);
        proposer.Tell(1, 1, new AcceptorReply.Refused(B(8, 9), B(8, 9)));
        Assert.Equal(2, proposer.Delays.Count); // Once, not again with every refusal.

        proposer.Fire();
        Assert.True(((AcceptorRequest.Prepare)proposer.Asking).Ballot.Counter > 9);
    }

    // If the reports of a read disagree, it waits a short time for one more report, and then writes.
    [Fact]
    public void Reports_that_disagree_get_a_short_time_to_agree()
    {
        var cluster = new Cluster();
        cluster.AcceptAt(0, "x");
        var proposer = cluster.Proposer(counter: 10);
        var ticket = proposer.Submit(new Change.Read());
        proposer.Exchange(0, 1);
        Assert.Equal(Settings.StragglerTimeout, proposer.Delays[^1]);

        proposer.Fire();

        Assert.IsType<AcceptorRequest.Prepare>(proposer.Asking);
        proposer.Run();
        Assert.Equal("x", Show(proposer.Answer(ticket)));
    }

    // T-P13: all proposers act at the same time, and all messages arrive.
    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    public void Proposers_that_duel_all_finish_within_a_bound(int count)
    {
        for (var seed = 0; seed < 40; seed++)
        {
            var duel = new Schedule(seed, new Cluster(), count) { LossPercent = 0, CopyPercent = 0 };

            duel.Run(operationsEach: 5, stepsMax: 4000 * count);

            // If an operation has lost many rounds, the record may have dropped its id. Then its outcome is unknown.
            // This is rare.
            var unknown = duel.Outcomes.Values.Count(outcome => outcome is Outcome.Unknown);
            var sum = int.Parse(duel.Cluster.Read(), CultureInfo.InvariantCulture);
            Assert.InRange(unknown, 0, count / 5);
            Assert.InRange(sum, (5 * count) - unknown, 5 * count);
            Assert.All(duel.Outcomes.Values, outcome => Assert.True(outcome is Outcome.Applied or Outcome.Unknown));
        }
    }

    [Fact]
    public void Between_regions_the_pauses_after_conflicts_leave_a_rival_two_round_trips()
    {
        var trip = TimeSpan.FromMilliseconds(190);

        Assert.DoesNotContain(Pauses(attemptDuration: 2 * trip), pause => pause > 2 * trip);
        Assert.InRange(Pauses(attemptDuration: 2 * trip, distance: trip).Max(), 2 * trip, 4 * trip);
    }

    private static void FireOlder(ProposerDriver proposer)
    {
        var last = proposer.Timer!.Timer;
        for (var timer = 0L; timer < last; timer++)
        {
            proposer.Fire(timer);
        }
    }

    private static void Refuse(ProposerDriver proposer, long counter)
    {
        var attempt = proposer.Sent[^1].Attempt;
        proposer.Tell(0, attempt, new AcceptorReply.Refused(B(counter, 9), B(counter, 9)));
        proposer.Tell(1, attempt, new AcceptorReply.Refused(B(counter, 9), B(counter, 9)));
    }

    private static List<TimeSpan> Pauses(TimeSpan attemptDuration = default, TimeSpan distance = default)
    {
        var proposer = new Cluster().Proposer();
        proposer.AttemptDuration = attemptDuration;
        proposer.Core.Distance = distance;
        proposer.Submit(Put("x"));
        var pauses = new List<TimeSpan>();
        for (var i = 1; i <= 40; i++)
        {
            Refuse(proposer, counter: i * 10);
            if (i > Settings.BackoffThreshold)
            {
                pauses.Add(proposer.Delays[^1]);
                proposer.Fire();
            }
        }

        return pauses;
    }
}
