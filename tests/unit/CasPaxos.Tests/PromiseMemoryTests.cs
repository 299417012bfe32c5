using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Rules 2 and 3: promises in memory, under a durable ceiling.</summary>
public sealed class PromiseMemoryTests
{
    private const long Lead = 100;

    private static readonly ReadOnlyMemory<byte> Tombstone = RecordCodec.Encode(RegisterRecord.Absent(2)).Bytes;

    private Stored _disk = Stored.Empty;
    private PromiseMemory _memory = Open(ceiling: 0);
    private long _now = 1_000_000;

    [Fact]
    public void A_promise_writes_no_row_and_is_kept()
    {
        Assert.IsType<AcceptorReply.Promised>(Prepare("r", B(10)));

        Assert.Empty(_disk.Rows);
        Assert.Equal(new AcceptorReply.Refused(B(10), Ballot.Zero), Prepare("r", B(10)));
        Assert.Equal(new AcceptorReply.Refused(B(10), Ballot.Zero), Accept("r", B(9)));
        Assert.Equal(new AcceptorReply.Accepted(B(11)), Accept("r", B(10)));
    }

    [Fact]
    public void A_promise_reports_the_accepted_value_and_leaves_its_row_alone()
    {
        Accept("r", B(5));
        var row = _disk.Rows["r"];

        Assert.Equal(new AcceptorReply.Promised(B(5), row.Value), Prepare("r", B(10)));

        Assert.Same(row, _disk.Rows["r"]);
        Assert.Equal(new AcceptorReply.Refused(B(10), B(5)), Accept("r", B(6)));
    }

    [Fact]
    public void The_ceiling_rises_only_for_a_ballot_above_it()
    {
        Prepare("r", B(10));
        Prepare("r", B(10 + Lead, proposer: 999));
        Assert.Equal(10 + Lead, _memory.Ceiling);

        Prepare("r", B(11 + Lead));

        Assert.Equal(11 + Lead + Lead, _memory.Ceiling);
    }

    [Fact]
    public void After_a_restart_the_whole_ceiling_is_promised_and_a_higher_ballot_gets_a_vote()
    {
        Accept("old", B(5));
        Prepare("r", B(10));
        Prepare("r", B(10 + Lead, proposer: 999));

        _memory = Open(_memory.Ceiling);

        var refused = Assert.IsType<AcceptorReply.Refused>(Accept("r", B(10 + Lead, proposer: 998)));
        Assert.Equal((10 + Lead, Ballot.Zero), (refused.Winner.Counter, refused.AcceptedBallot));
        Assert.Equal(refused with { AcceptedBallot = B(5) }, Accept("old", B(6)));
        Assert.Equal(refused, Prepare("other", B(50)));
        Assert.IsType<AcceptorReply.Promised>(Prepare("r", B(11 + Lead)));
    }

    [Fact]
    public void A_ballot_far_ahead_of_the_clock_is_promised_in_its_row_and_concerns_no_other_register()
    {
        Assert.IsType<AcceptorReply.Promised>(Prepare("r", B(_now + Lead + 1)));

        Assert.Equal((0, B(_now + Lead + 1)), (_memory.Ceiling, _disk.Rows["r"].Promised));
        Assert.IsType<AcceptorReply.Promised>(Prepare("other", B(_now + Lead)));
        Assert.Equal(_now + Lead, _memory.Ceiling);
    }

    [Fact]
    public void A_promise_in_memory_does_not_hide_the_floor_of_an_erased_tombstone()
    {
        Prepare("r", B(10));
        Handle("r", new AcceptorRequest.Accept(1, B(20), Tombstone, Ballot.Zero));
        Assert.IsType<AcceptorReply.Erased>(Handle("r", new AcceptorRequest.Erase(1, B(20), Version: 2)));

        Assert.Equal(new AcceptorReply.Refused(B(20), B(20)), Accept("r", B(10)));
    }

    [Fact]
    public void A_promise_that_was_rolled_back_does_not_hide_the_floor()
    {
        Decide("r", new AcceptorRequest.Prepare(1, B(10)));
        _memory.RollBack();
        _disk = _disk with { Floor = B(20) };

        Assert.Equal(new AcceptorReply.Refused(B(20), B(20)), Accept("r", B(10)));
    }

    [Fact]
    public void An_erasure_keeps_a_higher_promise_in_memory()
    {
        Handle("r", new AcceptorRequest.Accept(1, B(20), Tombstone, Ballot.Zero));
        Prepare("r", B(30));
        Handle("r", new AcceptorRequest.Erase(1, B(20), Version: 2));

        Assert.Equal(new AcceptorReply.Refused(B(30), B(20)), Accept("r", B(25)));
    }

    [Fact]
    public void A_listing_reports_a_floor_above_all_promises()
    {
        Prepare("r", B(10));
        Prepare("r", B(10 + Lead, proposer: 999));

        var listed = PromiseMemory.Listed(new Floors(B(3), Version: 7), _memory.Ceiling);

        Assert.True(listed.Ballot > B(10 + Lead, proposer: 999));
        Assert.Equal(7, listed.Version);
        Assert.Equal(B(500), PromiseMemory.Listed(new Floors(B(500), 0), _memory.Ceiling).Ballot);
        Assert.Equal(default, PromiseMemory.Listed(default, ceiling: 0));
    }

    [Fact]
    public void An_active_register_keeps_its_prepared_ballot_beside_any_number_of_prepares_for_others()
    {
        Prepare("active", B(10));
        Accept("active", B(10));

        for (var i = 0; i < 1_000; i++)
        {
            Assert.IsType<AcceptorReply.Promised>(Prepare($"woken {i}", B(100 + i)));
        }

        Assert.Equal(new AcceptorReply.Accepted(B(12)), Accept("active", B(11)));
    }

    [Fact]
    public void Only_the_latest_registers_are_exempt_from_their_cell()
    {
        for (var i = 0; i < 100; i++)
        {
            Accept($"active {i}", B(10));
        }

        Prepare("woken", B(100));

        Assert.IsType<AcceptorReply.Refused>(Accept("active 0", B(11)));
        Assert.IsType<AcceptorReply.Accepted>(Accept("active 99", B(11)));
    }

    [Fact]
    public void With_the_default_size_nearly_all_woken_registers_keep_their_ballots_and_wakes_are_not_refused()
    {
        const int Woken = 10_000;
        _memory = PromiseMemory.Open(ceiling: 0);
        var keys = Enumerable.Range(0, Woken).Select(i => $"grains/account/{i}/state").ToList();
        var ballots = keys.Select((_, i) => B(_now + (100 * i), proposer: i + 1)).ToList();

        for (var i = 0; i < Woken; i++)
        {
            _now = ballots[i].Counter;
            Assert.IsType<AcceptorReply.Promised>(Prepare(keys[i], ballots[i]));
        }

        var refused = keys.Where((key, i) => Accept(key, ballots[i]) is AcceptorReply.Refused);
        Assert.InRange(refused.Count(), 0, Woken / 40);
    }

    [Fact]
    public void A_prepare_after_an_accept_of_the_same_commit_is_kept()
    {
        Decide("r", new AcceptorRequest.Accept(1, B(5), Encoded("x"), B(6)));
        Prepare("r", B(10));

        Assert.IsType<AcceptorReply.Refused>(Accept("r", B(6)));
    }

    [Fact]
    public void An_accept_and_its_copy_get_the_same_answer_before_and_after_a_commit()
    {
        var accept = new AcceptorRequest.Accept(1, B(6), Encoded("y"), B(7));
        Decide("r", new AcceptorRequest.Accept(1, B(5), Encoded("x"), B(6)));
        Decide("other", new AcceptorRequest.Prepare(1, B(10)));

        var first = Handle("r", accept);

        Assert.Equal(first, Handle("r", accept));
    }

    [Fact]
    public void A_failed_commit_has_no_influence()
    {
        Prepare("r", B(10));
        var disk = _disk;
        Decide("r", new AcceptorRequest.Accept(1, B(10), Encoded("x"), B(11)));
        Decide("other", new AcceptorRequest.Prepare(1, B(500)));
        Decide("other", new AcceptorRequest.Prepare(1, B(501)));

        _disk = disk;
        _memory.RollBack();
        _memory.Commit();

        Assert.Equal(10 + Lead, _memory.Ceiling);
        Assert.Equal(new AcceptorReply.Refused(B(10), Ballot.Zero), Accept("r", B(9)));
        Assert.IsType<AcceptorReply.Promised>(Prepare("other", B(20)));
    }

    [Fact]
    public void A_repeated_accept_is_confirmed_also_after_a_restart()
    {
        Prepare("r", B(10));
        Accept("r", B(10));
        _memory = Open(_memory.Ceiling);

        Assert.Equal(new AcceptorReply.Accepted(B(11)), Accept("r", B(10)));
    }

    [Fact]
    public void Other_epochs_and_lost_rows_promise_nothing()
    {
        _disk = _disk with { Rows = _disk.Rows.Add("lost", AcceptorRow.Lost) };

        Assert.IsType<AcceptorReply.Behind>(Handle("r", new AcceptorRequest.Prepare(2, B(10))));
        Assert.Equal(new AcceptorReply.Promised(AcceptorRow.Lost.Accepted, default), Prepare("lost", B(10)));

        Assert.Equal(0, _memory.Ceiling);
        Assert.IsType<AcceptorReply.Accepted>(Accept("r", B(1)));
    }

    /// <summary>The memory may refuse more than the reference, but what it grants, the reference grants too.</summary>
    [Fact]
    public void Every_vote_is_one_that_a_store_with_durable_promises_gives()
    {
        var votes = 0;
        for (var seed = 0; seed < 200; seed++)
        {
            var (random, reference) = (new Random(seed), new Database());
            (_disk, _memory) = (Stored.Empty, new PromiseMemory(0, cells: 2, exemptBytes: 200, lead: 5));
            for (var step = 1; step < 200; step++)
            {
                _now = step;
                var (key, ballot) = ($"{random.Next(4)}", B(step + random.Next(12), random.Next(1, 3)));
                var reply = random.Next(2) == 0 ? Prepare(key, ballot) : Accept(key, ballot);
                if (reply is not AcceptorReply.Refused)
                {
                    votes++;
                    Assert.IsType(reply.GetType(), reference.Handle(key, RequestFor(reply, ballot)));
                }

                _memory = random.Next(30) == 0 ? new PromiseMemory(_memory.Ceiling, 2, 200, lead: 5) : _memory;
            }
        }

        Assert.InRange(votes, 10_000, 35_000);

        static AcceptorRequest RequestFor(AcceptorReply reply, Ballot ballot) => reply is AcceptorReply.Promised
            ? new AcceptorRequest.Prepare(1, ballot)
            : new AcceptorRequest.Accept(1, ballot, Encoded("x"), ballot.Next());
    }

    /// <summary>All keys share one cell.</summary>
    private static PromiseMemory Open(long ceiling) => new(ceiling, cells: 1, exemptBytes: 1_000, Lead);

    private AcceptorReply Prepare(string key, Ballot ballot) => Handle(key, new AcceptorRequest.Prepare(1, ballot));

    private AcceptorReply Accept(string key, Ballot ballot) =>
        Handle(key, new AcceptorRequest.Accept(1, ballot, Encoded("x"), ballot.Next()));

    private AcceptorReply Handle(string key, AcceptorRequest request)
    {
        var reply = Decide(key, request);
        _memory.Commit();
        return reply;
    }

    private AcceptorReply Decide(string key, AcceptorRequest request)
    {
        var (reply, persist) = _memory.Decide(new RegisterKey(key), _disk.Of(key), request, _now);
        _disk = persist is { } state ? _disk.With(key, state) : _disk;
        return reply;
    }
}
