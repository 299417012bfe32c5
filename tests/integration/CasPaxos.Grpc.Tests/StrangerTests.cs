using CasPaxos.Acceptors;
using CasPaxos.Grpc.Wire;
using CasPaxos.Testing.Acceptors;
using Google.Protobuf;
using Grpc.Core;

namespace CasPaxos.Grpc.Tests;

/// <summary>Unknown, malicious and broken clients are rejected (rule 25), and others are still served.</summary>
public sealed class StrangerTests : IAsyncLifetime
{
    private TestCluster _nodes = null!;
    private GrpcCluster _cluster = null!;

    private Uri Node => _nodes.Addresses[0];

    public async ValueTask InitializeAsync()
    {
        _nodes = await TestCluster.StartAsync();
        _cluster = await _nodes.OpenAsync();
    }

    public async ValueTask DisposeAsync()
    {
        // After every test, other clients must still get answers.
        Assert.IsType<AcceptorReply.Report>(await _cluster.Acceptors[0].ReadAsync("still there"));
        _cluster.Dispose();
        await _nodes.DisposeAsync();
    }

    [Fact]
    public async Task Who_has_another_secret_or_none_is_refused()
    {
        using var wrong = new PlainClient(Node);
        await wrong.GreetAsync(TestCluster.OtherSecret);
        await wrong.SendAsync(wrong.Seal([]));
        using var none = new PlainClient(Node);
        await none.GreetAsync(TestCluster.Secret);
        await none.SendAsync(new Frame());

        Assert.Equal(StatusCode.Unauthenticated, (await wrong.EndAsync()).StatusCode);
        Assert.Equal(StatusCode.Unauthenticated, (await none.EndAsync()).StatusCode);
    }

    [Fact]
    public async Task A_secret_opens_one_service_only()
    {
        using var client = new PlainClient(Node);
        await client.GreetAsync(TestCluster.Secret, "caspaxos.v1.Gateways");
        await client.SendAsync(client.Seal([]));

        Assert.Equal(StatusCode.Unauthenticated, (await client.EndAsync()).StatusCode);
    }

    [Theory]
    [InlineData("repeated")]
    [InlineData("left out")]
    [InlineData("reordered")]
    [InlineData("changed")]
    [InlineData("without a seal")]
    [InlineData("with three seals")]
    public async Task A_frame_that_is_not_as_it_was_sealed_ends_the_session_and_is_not_carried_out(string how)
    {
        using var client = await PlainClient.OpenAsync(Node, TestCluster.Secret);
        var before = _nodes.Nodes[0].Count;
        await client.AskAsync(Accept("first"));
        var (second, third) = (client.Seal(Accept("second").ToByteArray()), client.Seal(Accept("third").ToByteArray()));
        switch (how)
        {
            case "repeated":
                await client.SendAsync(second);
                await client.ReceiveAsync();
                await client.SendAsync(second);
                break;
            case "left out" or "reordered":
                await client.SendAsync(third);
                break;
            case "changed":
                second.Body = ByteString.CopyFrom([.. second.Body.Span[..^1], (byte)(second.Body.Span[^1] ^ 1)]);
                await client.SendAsync(second);
                break;
            case "without a seal":
                second.Seals.Clear();
                await client.SendAsync(second);
                break;
            default:
                second.Seals.Add([second.Seals[0], second.Seals[0]]);
                await client.SendAsync(second);
                break;
        }

        Assert.Equal(StatusCode.Unauthenticated, (await client.EndAsync()).StatusCode);
        Assert.Equal(before + (how == "repeated" ? 2 : 1), _nodes.Nodes[0].Count);
    }

    [Fact]
    public async Task What_is_malformed_gets_a_status_that_names_the_value_and_the_limit()
    {
        var incarnation = ByteString.CopyFrom(_cluster.Acceptors[0].Incarnation.ToByteArray(bigEndian: true));
        Ask With(params Call[] calls) => new() { Incarnation = incarnation, Epoch = 1, Calls = { calls } };
        Call Read(int bytes) => Of(Call.Types.Kind.Read, bytes);
        Call Of(Call.Types.Kind kind, int bytes = 1) =>
            new() { Kind = kind, Key = ByteString.CopyFrom(new byte[bytes]) };
        var other = new Ask { Incarnation = ByteString.CopyFrom(1, 2), Calls = { Read(1) } };
        (Request Request, string Value, string Limit)[] malformed =
        [
            (new Request(), "None", "request"),
            (new Request { ListGateways = new ListGateways() }, "ListGateways", "acceptor"),
            (new Request { Ask = With() }, "0 calls", "1 to 4096"),
            (new Request { Ask = With([.. Enumerable.Repeat(Read(1), 4097)]) }, "4097 calls", "1 to 4096"),
            (new Request { Ask = With(Read(1025)) }, "1025 bytes", "1 to 1024 bytes"),
            (new Request { Ask = With(Read(0)) }, "0 bytes", "1 to 1024 bytes"),
            (new Request { Ask = With(Read(1), Of((Call.Types.Kind)9)) }, "9", "1 to 4"),
            (new Request { Ask = With(Read(1), Of(Call.Types.Kind.Erase)) }, "0 and 1", "lane"),
            (new Request { Ask = other }, "2 bytes", "16"),
            (new Request { Scan = new Scan { Incarnation = incarnation, Limit = 10_001 } }, "10001 rows", "1 to 10000"),
            (new Request { Create = new Create { Identity = new Identity() } }, "0 bytes", "16"),
            (new Request { Configure = Configure(new string('x', 524_289)) }, "524289 bytes", "0 to 524288"),
            (new Request { Configure = Configure("{\"format\":9}") }, "format 9", "formats 1"),
            (new Request { Configure = Configure("") }, "configuration", "missing"),
        ];

        foreach (var (request, value, limit) in malformed)
        {
            using var client = await PlainClient.OpenAsync(Node, TestCluster.Secret);
            await client.SendAsync(client.Seal(request.ToByteArray()));
            var status = await client.EndAsync();

            Assert.Equal(StatusCode.InvalidArgument, status.StatusCode);
            Assert.Contains(value, status.Detail, StringComparison.Ordinal);
            Assert.Contains(limit, status.Detail, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Bytes_that_are_no_message_and_messages_that_are_too_long_end_the_session()
    {
        using var garbage = await PlainClient.OpenAsync(Node, TestCluster.Secret);
        await garbage.SendAsync(garbage.Seal([0xFF, 0xFF, 0xFF, 1, 2, 3]));
        using var truncated = await PlainClient.OpenAsync(Node, TestCluster.Secret);
        await truncated.SendAsync(truncated.Seal(Accept("half").ToByteArray()[..^3]));
        using var oversized = await PlainClient.OpenAsync(Node, TestCluster.Secret);
        _ = oversized.SendAsync(oversized.Seal(new byte[17 << 20]));

        Assert.Equal(StatusCode.InvalidArgument, (await garbage.EndAsync()).StatusCode);
        Assert.Equal(StatusCode.InvalidArgument, (await truncated.EndAsync()).StatusCode);
        var tooLong = await oversized.EndAsync();
        Assert.Equal(StatusCode.ResourceExhausted, tooLong.StatusCode);
        Assert.Contains($"{16 << 20}", tooLong.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stranger_cannot_make_the_node_gather_much()
    {
        using var client = new PlainClient(Node);
        _ = client.SendAsync(new Frame { Body = ByteString.CopyFrom(new byte[1 << 20]) });

        var status = await client.EndAsync();

        Assert.Equal(StatusCode.ResourceExhausted, status.StatusCode);
        Assert.Contains("4096", status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Who_does_not_say_who_it_is_is_sent_away()
    {
        await using var usual = await TestCluster.StartAsync(
            1, options => new() { Listen = options.Listen, Security = options.Security }); // With the default limit.
        using var client = new PlainClient(usual.Addresses[0]);
        await client.GreetAsync(TestCluster.Secret);

        Assert.Contains("within 5 s", (await client.EndAsync()).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_init_needs_a_fresh_challenge_and_the_answer_is_good_once()
    {
        await using var empty = await TestCluster.StartAsync();
        using var client = await PlainClient.OpenAsync(empty.Addresses[0], TestCluster.Secret);
        var id = ByteString.CopyFrom(Guid.NewGuid().ToByteArray());
        var identity = new Identity { ClusterId = id, Incarnation = id };
        Request Create(ByteString challenge) =>
            new() { Create = new Create { Challenge = challenge, Identity = identity } };

        var without = await client.AskAsync(Create(ByteString.Empty));
        var challenge = (await client.AskAsync(new Request { Challenge = new Challenge() })).Challenge.Challenge;
        var with = await client.AskAsync(Create(challenge));
        var again = await client.AskAsync(Create(challenge));

        Assert.Contains("challenge", without.Failure.Message, StringComparison.Ordinal);
        Assert.Null(with.Failure);
        Assert.Contains("challenge", again.Failure.Message, StringComparison.Ordinal);
    }

    private static Configure Configure(string json) => new()
    {
        Incarnation = ByteString.CopyFrom(new byte[16]), Configuration = ByteString.CopyFromUtf8(json),
    };

    private Request Accept(string key) => new()
    {
        Ask = new Ask
        {
            Incarnation = ByteString.CopyFrom(_cluster.Acceptors[0].Incarnation.ToByteArray(bigEndian: true)),
            Epoch = 1,
            Calls =
            {
                new Call
                {
                    Kind = Call.Types.Kind.Accept,
                    Key = ByteString.CopyFromUtf8(key),
                    Ballot = new Wire.Ballot { Counter = 1, ProposerLow = 1 },
                    Value = ByteString.CopyFromUtf8("value"),
                },
            },
        },
    };
}
