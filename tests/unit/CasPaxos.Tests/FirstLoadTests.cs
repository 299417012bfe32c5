using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;

namespace CasPaxos.Tests;

/// <summary>Rule 49.</summary>
public sealed class FirstLoadTests
{
    private static readonly Configuration Fresh =
        Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);

    private static readonly Configuration Raised = Fresh.RaiseVersionFloor(500);
    private static readonly RegisterKey Key = new("b");
    private static readonly AcceptorState Empty = new(Raised.Epoch, Ballot.Zero, Row: null);

    private readonly FirstLoad _load = FirstLoad.Claim(Fresh, Raised)!;

    [Fact]
    public void Only_the_process_that_raises_the_version_floor_from_zero_gets_the_ballot()
    {
        Assert.NotNull(_load);
        Assert.Null(FirstLoad.Claim(Raised, Raised.RaiseVersionFloor(900)));
        Assert.Null(FirstLoad.Claim(Fresh, Fresh.Readdress(0, "elsewhere")));
    }

    [Fact]
    public void An_empty_acceptor_stores_an_intact_record_above_the_version_floor()
    {
        var row = Acceptor.Decide(Empty, _load.Offer(Key, "value"u8.ToArray(), Guid.NewGuid())!).Persist!.Value.Row!;

        var record = RecordCodec.Decode(row.Value);
        Assert.Equal((501, "value"), (record.Version, System.Text.Encoding.UTF8.GetString(record.Payload.Span)));
        Assert.True(record.ShowsAllSince(new Position(default, 500)));
        Assert.True(new ValueChecksum(Key).IsIntact(row.Value.Span, row.Accepted));
        Assert.NotEqual(AcceptorRow.Lost.Accepted, row.Accepted);
    }

    [Fact]
    public void Any_promise_and_any_erasure_refuse_it()
    {
        var (request, first) = (_load.Offer(Key, default, Guid.NewGuid())!, new Ballot(1, new(Guid.NewGuid())));
        var promised = Acceptor.Decide(Empty, new AcceptorRequest.Prepare(Raised.Epoch, first)).Persist!.Value;

        Assert.IsType<AcceptorReply.Refused>(Acceptor.Decide(promised, request).Reply);
        Assert.IsType<AcceptorReply.Refused>(Acceptor.Decide(Empty with { Floor = first }, request).Reply);
    }

    [Theory]
    [InlineData("a", false)]
    [InlineData("b", false)]
    [InlineData("c", true)]
    public void Keys_must_rise(string next, bool isOffered)
    {
        _load.Offer(Key, default, Guid.NewGuid());

        Assert.Equal(isOffered, _load.Offer(new RegisterKey(next), default, Guid.NewGuid()) is not null);
    }
}
