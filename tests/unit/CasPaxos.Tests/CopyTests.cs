using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>The rules by which a store gets the writes that it has missed (rules 44 and 45).</summary>
public sealed class CopyTests
{
    private static readonly RegisterKey Key = new("k");
    private static readonly Configuration Three = Cluster(3);
    private static readonly AcceptorState Empty = new(Epoch: 1, Floor: B(20), Row: null);

    private readonly Installs _installs = new(Id(1), cells: 1024);

    [Fact]
    public void An_install_passes_a_promise_and_keeps_it()
    {
        var promised = Empty with { Row = new AcceptorRow(B(50), B(3), Bytes("old")) };

        var (over, fresh) = (Install(promised, 10)!, Install(Empty, 10)!);

        Assert.Equal((B(50), B(10)), (over.Promised, over.Accepted));
        Assert.Equal((B(20), B(10)), (fresh.Promised, fresh.Accepted));
        Assert.Equal(B(30), Install(Empty, 30)!.Promised);
    }

    [Fact]
    public void No_install_goes_over_a_newer_or_lost_row_or_into_another_epoch()
    {
        Assert.Null(Install(Empty with { Row = new AcceptorRow(B(10), B(10), Bytes("same")) }, 10));
        Assert.Null(Install(Empty with { Row = AcceptorRow.Lost }, 10));
        Assert.Null(Install(Empty with { Epoch = 2 }, 10));
        Assert.Null(Install(Empty with { IsRemoved = true }, 10));
    }

    [Fact]
    public void A_comparison_leaves_exactly_the_rows_whose_ballots_the_own_page_lacks()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var (named, held) = (AnyPage(random), AnyPage(random));

            Assert.Equal(
                named.Where(row => !held.Exists(own => own.Key == row.Key && own.Accepted >= row.Accepted)),
                CopyChoice.ExceptHeld(named, held));
        }

        static List<CopiedRow> AnyPage(Random random) =>
        [
            .. Enumerable.Range(0, random.Next(10)).Where(_ => random.Next(3) > 0)
                .Select(key => new CopiedRow(new($"{key}"), B(random.Next(1, 4)))),
        ];
    }

    [Fact]
    public void An_erasure_or_a_restart_ends_the_tickets_before_it()
    {
        var ticket = _installs.Begin();

        _installs.OnErased(new("another"));
        Assert.NotNull(_installs.Decide(Empty, epoch: 1, ticket, Row(10)));
        _installs.OnErased(Key);

        Assert.Null(_installs.Decide(Empty, epoch: 1, ticket, Row(10)));
        Assert.Null(new Installs(Id(2), cells: 1024).Decide(Empty, epoch: 1, ticket, Row(10)));
        Assert.NotNull(Install(Empty, 30));
    }

    [Fact]
    public void Only_an_intact_row_that_a_read_quorum_holds_is_installed()
    {
        var damaged = Row(10) with { Value = Row(11).Value };

        Assert.Equal(CopyStep.Install, CopyChoice.Choose(Three, B(3), peer: 1, Row(10), [(2, Row(10))]));
        Assert.Equal(CopyStep.Rewrite, CopyChoice.Choose(Three, B(3), peer: 1, Row(10), [(2, Row(3))]));
        Assert.Equal(CopyStep.Rewrite, CopyChoice.Choose(Three, B(3), peer: 1, Row(10), [(2, Row(10, "other"))]));
        Assert.Equal(CopyStep.Rewrite, CopyChoice.Choose(Three, B(3), peer: 1, damaged, [(2, damaged)]));
        Assert.Equal(CopyStep.Rewrite, CopyChoice.Choose(Cluster(5), B(3), peer: 1, Row(10), [(2, Row(10))]));
        Assert.Equal(CopyStep.Pass, CopyChoice.Choose(Three, B(10), peer: 1, Row(10), []));
        Assert.Equal(CopyStep.Pass, CopyChoice.Choose(Three, B(3), peer: 1, new(Key, Ballot.Zero), []));
    }

    [Fact]
    public void A_store_is_whole_as_of_the_passes_that_meet_every_accept_quorum()
    {
        var joint = Three.BeginChange(new Member(Id(7)), removed: 2);

        Assert.Null(Wholeness.AsOf(Three, own: 0, now: 9, []));
        Assert.Equal(7, Wholeness.AsOf(Three, own: 0, now: 9, [(1, 5), (2, 7)]));
        Assert.Equal(5, Wholeness.AsOf(Cluster(5), own: 0, now: 9, [(1, 5), (2, 7), (3, 2)]));
        Assert.Equal(9, Wholeness.AsOf(Cluster(1), own: 0, now: 9, []));
        Assert.Equal(5, Wholeness.AsOf(joint, own: 0, now: 9, [(1, 5), (2, 7)]));
    }

    private static CopiedRow Row(int counter, string payload = "v")
    {
        var value = Encoded(payload).ToArray();
        new ValueChecksum(Key).Write(value, B(counter));
        return new CopiedRow(Key, B(counter), value);
    }

    private AcceptorRow? Install(AcceptorState state, int counter) =>
        _installs.Decide(state, epoch: 1, _installs.Begin(), Row(counter));
}
