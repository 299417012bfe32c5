using CasPaxos.Changes;
using CasPaxos.Copies;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Which registers a change of the members copies without a rewrite (rule M17).</summary>
public sealed class ListedRowsTests
{
    private static readonly RegisterKey Key = new("k");

    private static readonly ConfigurationRecord Replacing = new ConfigurationRecord(Cluster(3))
        .Begin(new ChangeProgress(Id(500), "ada"), added: new Member(Id(7)), removed: 2)
        .Advance(through: null, 1, default);

    [Fact]
    public void A_record_is_copied_only_if_a_read_quorum_of_each_half_holds_it()
    {
        Assert.Equal(B(10), List((0, Row(10), 10), (1, Row(10), 10))?.Row.Accepted);
        Assert.Null(List((0, Row(10), 10), (2, Row(10), 10)));
        Assert.Null(List((0, Row(10), 10), (1, Row(9), 10)));
        Assert.Null(List((1, Row(10), 10), (2, Row(10), 10)));
        Assert.Null(List((0, new CopiedRow(Key, Ballot.Zero), 10), (1, new CopiedRow(Key, Ballot.Zero), 10)));
    }

    [Fact]
    public void A_damaged_copy_and_a_promise_far_ahead_of_the_clock_are_left_to_the_rewriter()
    {
        Assert.Null(List((0, Row(10), 10), (1, Row(10), 10), (2, Row(10) with { Accepted = B(11) }, 11)));
        Assert.Null(List((0, Row(10), 10), (1, Row(10) with { Value = (byte[])[.. Row(10).Value.Span[..^1], 0] }, 10)));
        Assert.Null(List((0, Row(10), 10), (1, Row(10), 1001)));
    }

    [Fact]
    public void The_final_floor_covers_the_promises_of_a_copied_register()
    {
        var step = new ChangeStep(Replacing, new ETag(Id(50), 7), counterMax: 1000);
        step.Add(0, [Key], isLast: true, default);
        step.Add(1, [Key], isLast: true, default);

        step.Copied(List((0, Row(10), 10), (1, Row(10), 50))!.Value);

        var finished = ConfigurationCodec.Decode(((Change.CompareAndSwap)step.ToChange()).Payload.Span);
        Assert.Equal((null, B(50)), (finished.Change, finished.Configuration.Floors.Ballot));
    }

    [Fact]
    public void A_new_member_holds_a_record_if_it_has_it_or_a_later_one_intact()
    {
        var agreed = new AgreedRow(Row(10), B(10));

        Assert.True(agreed.IsHeldBy(Row(10)) && agreed.IsHeldBy(Row(11)));
        Assert.False(agreed.IsHeldBy(Row(9)) || agreed.IsHeldBy(Row(10) with { Accepted = B(12) }));
    }

    private static AgreedRow? List(params (int Slot, CopiedRow Row, int Promised)[] rows)
    {
        var listed = new ListedRows(Replacing.Configuration, source: 0, counterMax: 1000);
        Array.ForEach(rows, one => listed.Add(one.Slot, one.Row, B(one.Promised), default));
        return listed.Find(Key);
    }

    private static CopiedRow Row(int counter)
    {
        var value = Encoded(new string('v', 100)).ToArray();
        new ValueChecksum(Key).Write(value, B(counter));
        return new CopiedRow(Key, B(counter), value);
    }
}
