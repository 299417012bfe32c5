using System.Text;
using CasPaxos.Grpc.Wire;
using Google.Protobuf;

namespace CasPaxos.Grpc.Tests;

/// <summary>The .proto file and its comments are enough to write a client.</summary>
public sealed class ProtocolTests : IAsyncLifetime
{
    private TestCluster _nodes = null!;
    private GrpcCluster _cluster = null!;

    private ByteString Incarnation => _cluster.Acceptors[0].Incarnation.ToByteArray(bigEndian: true) is var bytes
        ? ByteString.CopyFrom(bytes)
        : throw new InvalidOperationException();

    public async ValueTask InitializeAsync()
    {
        _nodes = await TestCluster.StartAsync();
        _cluster = await _nodes.OpenAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _cluster.Dispose();
        await _nodes.DisposeAsync();
    }

    [Fact]
    public async Task A_client_without_a_common_protocol_version_is_told_both_ranges()
    {
        using var client = new PlainClient(_nodes.Addresses[0]);
        var hello = new Hello { Nonce = ByteString.CopyFrom(new byte[32]), ProtocolMin = 98, ProtocolMax = 99 };

        await client.SendAsync(new Frame { Body = hello.ToByteString() });

        Assert.Matches(@"98 to 99.* 1 to \d.*Upgrade", (await client.EndAsync()).Detail);
    }

    [Fact]
    public async Task A_client_that_has_nothing_but_the_proto_finds_the_acceptor_and_changes_a_register()
    {
        using var client = await PlainClient.OpenAsync(_nodes.Addresses[0], TestCluster.Secret);
        var key = ByteString.CopyFromUtf8("greeting");
        var value = ByteString.CopyFrom(Encoding.UTF8.GetBytes("hello"));
        var ballot = new Wire.Ballot { Counter = 7, ProposerHigh = 1, ProposerLow = 2 };

        var described = (await client.AskAsync(new Request { Describe = new Describe() })).Description;
        var ask = new Ask
        {
            Incarnation = described.Identity.Incarnation,
            Epoch = described.Identity.Epoch,
        };
        Request With(Call call)
        {
            var asked = ask.Clone();
            asked.Calls.Add(call);
            return new Request { Ask = asked };
        }

        var promised = await client.AskAsync(With(new Call
        {
            Kind = Call.Types.Kind.Prepare, Key = key, Ballot = ballot,
        }));
        var accepted = await client.AskAsync(With(new Call
        {
            Kind = Call.Types.Kind.Accept, Key = key, Ballot = ballot, Value = value,
        }));
        var read = await client.AskAsync(With(new Call { Kind = Call.Types.Kind.Read, Key = key }));
        var listed = await client.AskAsync(new Request
        {
            Scan = new Scan { Incarnation = ask.Incarnation, Epoch = ask.Epoch, Limit = 10 },
        });

        Assert.Equal(Incarnation, described.Identity.Incarnation);
        Assert.Equal(Answer.Types.Kind.Promised, Assert.Single(promised.Answers.Answers_).Kind);
        Assert.Equal((Answer.Types.Kind.Accepted, ballot), (
            accepted.Answers.Answers_[0].Kind, accepted.Answers.Answers_[0].Ballot));
        Assert.Equal((Answer.Types.Kind.Report, ballot, value), (
            read.Answers.Answers_[0].Kind, read.Answers.Answers_[0].Accepted, read.Answers.Answers_[0].Value));
        Assert.Equal((key, true), (Assert.Single(listed.Rows.Rows_).Key, listed.Rows.Complete));
    }

    [Fact]
    public async Task Ballots_are_ordered_on_the_wire_as_the_proto_says()
    {
        using var client = await PlainClient.OpenAsync(_nodes.Addresses[0], TestCluster.Secret);
        Wire.Ballot[] rising =
        [
            new() { Counter = 1, ProposerHigh = 1, ProposerLow = ulong.MaxValue },
            new() { Counter = 1, ProposerHigh = 2, ProposerLow = 1 },
            new() { Counter = 1, ProposerHigh = ulong.MaxValue, ProposerLow = 0 },
            new() { Counter = 2, ProposerHigh = 0, ProposerLow = 1 },
        ];
        var ask = new Ask { Incarnation = Incarnation, Epoch = 1 };
        foreach (var ballot in (Wire.Ballot[])[.. rising, .. rising.Reverse()])
        {
            ask.Calls.Add(new Call
            {
                Kind = Call.Types.Kind.Prepare, Key = ByteString.CopyFromUtf8("order"), Ballot = ballot,
            });
        }

        var answers = (await client.AskAsync(new Request { Ask = ask })).Answers.Answers_;

        Assert.All(answers.Take(4), answer => Assert.Equal(Answer.Types.Kind.Promised, answer.Kind));
        Assert.All(answers.Skip(4), answer => Assert.Equal(
            (Answer.Types.Kind.Refused, rising[^1]), (answer.Kind, answer.Ballot)));
    }
}
