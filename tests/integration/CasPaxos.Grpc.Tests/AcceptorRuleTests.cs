using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Grpc.Tests;

/// <summary>The acceptor's rules over the network: every request and every reply arrives unchanged.</summary>
public sealed class AcceptorRuleTests : IAsyncLifetime
{
    private TestCluster _nodes = null!;
    private GrpcCluster _cluster = null!;

    private GrpcAcceptor Acceptor => _cluster.Acceptors[0];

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

    /// <summary>One sequence with every request and every reply, sent to a local and to a remote acceptor.</summary>
    [Fact]
    public async Task Every_reply_over_the_network_is_the_one_that_the_rule_gives()
    {
        AcceptorCall[] sequence =
        [
            PrepareCall("a", B(1)), // Promised, nothing accepted.
            PrepareCall("a", B(1)), // Refused: a ballot that was used (T-A6).
            AcceptCall("a", B(1), "a1", next: B(2)), // Accepted, the next ballot promised.
            AcceptCall("a", B(1), "a1", next: B(2)), // The very same again.
            AcceptCall("a", B(1), "other"), // The same ballot with other bytes.
            PrepareCall("a", B(2, P2)), // Promised, and reports what is accepted (T-A5).
            AcceptCall("a", B(2), "a2"), // Refused: below the promise (T-A4).
            ReadCall("a"),
            ReadCall("never"),
            AcceptCall("gone", B(5, P2), Tombstone),
            EraseCall("gone", B(4)), // Kept.
            EraseCall("gone", B(5, P2), version: 7), // Erased.
            ReadCall("gone"), // Absent at the version floor.
            PrepareCall("gone", B(5)), // Refused at the ballot floor.
            PrepareCall("a", B(9), epoch: 2), // Behind.
            ReadCall("a", epoch: 0), // Fenced.
            PrepareCall("a", B(long.MaxValue)), // Denied: no clock can be so far ahead.
        ];
        var near = new MemoryAcceptor();
        var words = new List<string>();

        foreach (var call in sequence)
        {
            var expected = Text(await near.AskAsync(call));
            Assert.Equal(expected, Text(await Acceptor.AskAsync(call)));
            words.Add(expected.Split(' ')[0]);
        }

        string[] met =
        [
            "promised", "refused", "accepted", "accepted", "refused", "promised", "refused", "report", "report",
            "accepted", "kept", "Erased", "report", "refused", "Behind", "Fenced", "Denied",
        ];
        Assert.Equal(met, words);
    }

    [Fact]
    public async Task Replies_are_in_the_order_of_the_batch_and_calls_of_one_key_take_effect_in_order()
    {
        var replies = await Acceptor.AskAsync(
            [
                PrepareCall("z", B(1)), AcceptCall("a", B(1), "a1"), AcceptCall("z", B(1), "z1"),
                PrepareCall("z", B(1)), AcceptCall("m", B(2), "m2"), PrepareCall("z", B(2)),
            ],
            default);

        string[] expected =
        [
            Text(new AcceptorReply.Promised(Ballot.Zero, default)),
            Text(new AcceptorReply.Accepted(B(1))),
            Text(new AcceptorReply.Accepted(B(1))),
            Text(new AcceptorReply.Refused(B(1), B(1))),
            Text(new AcceptorReply.Accepted(B(2))),
            Text(new AcceptorReply.Promised(B(1), Bytes("z1"))),
        ];
        Assert.Equal(expected, replies.Select(Text));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(9_000)]
    [InlineData(1 << 20)]
    [InlineData(5 << 20)]
    public async Task Values_of_every_size_and_keys_of_every_kind_come_back_as_they_were(int length) // T-A10
    {
        var value = new byte[length];
        new Random(length).NextBytes(value);
        string[] keys = ["a", "\0", "\uFFFF", "\U0010FFFF", "ключ", new string('k', RegisterKey.BytesMax)];

        foreach (var key in keys)
        {
            await Acceptor.AskAsync(new AcceptorCall(
                new RegisterKey(key), new AcceptorRequest.Accept(1, B(1), value, Ballot.Zero)));
        }

        var replies = await Acceptor.AskAsync([.. keys.Select(key => ReadCall(key))], default);
        Assert.All(replies, reply => Assert.Equal(Text(new AcceptorReply.Report(B(1), value)), Text(reply)));
    }

    [Fact]
    public async Task A_batch_of_two_lanes_or_two_epochs_or_of_nothing_is_a_bug_of_the_caller()
    {
        await Assert.ThrowsAsync<ArgumentException>(
            () => Acceptor.AskAsync([ReadCall("a"), PrepareCall("a", B(1))], default));
        await Assert.ThrowsAsync<ArgumentException>(
            () => Acceptor.AskAsync([ReadCall("a"), ReadCall("b", epoch: 2)], default));
        await Assert.ThrowsAsync<ArgumentException>(() => Acceptor.AskAsync([], default));
    }

    [Fact]
    public async Task Scans_list_rows_page_by_page_with_their_promises_and_on_demand_their_values()
    {
        var value = new string('v', 200);
        await Acceptor.AskAsync(
            [.. Enumerable.Range(0, 25).Select(i => AcceptCall($"k{i:00}", B(1), value, B(2)))], default);
        await Acceptor.AskAsync(PrepareCall("l", B(3)));
        var found = new List<ScannedRow>();

        ScanPage page;
        do
        {
            page = await Acceptor.ScanAsync(
                new ScanRequest(1, "k", found.Count == 0 ? null : found[^1].Key, 10)
                {
                    Through = new RegisterKey("k21"),
                    WithValues = true,
                },
                default);
            found.AddRange(page.Rows);
        }
        while (!page.Complete);
        var all = await Acceptor.ScanAsync(new ScanRequest(1, "", null, 10_000), default);

        Assert.Equal(Enumerable.Range(0, 22).Select(i => $"k{i:00}"), found.Select(row => row.Key.Text));
        Assert.All(found, row => Assert.Equal((B(1), 200, B(2)), (row.AcceptedBallot, row.Value.Length, row.Promised)));
        Assert.Equal(26, all.Rows.Count);
        Assert.Equal((Ballot.Zero, 0, B(3)), (
            all.Rows[^1].AcceptedBallot, all.Rows[^1].Value.Length, all.Rows[^1].Promised));
        Assert.Equal(RecordHead.BytesMax, all.Rows[0].Value.Length);
    }

    [Fact]
    public async Task Answers_that_are_longer_than_a_message_come_in_parts()
    {
        // One batch reads 40 MiB, but a message has 16 MiB at most.
        var value = new byte[2 << 20];
        new Random(1).NextBytes(value);
        for (var i = 0; i < 20; i++)
        {
            await Acceptor.AskAsync(new AcceptorCall(
                new RegisterKey($"large/{i}"), new AcceptorRequest.Accept(1, B(i + 1), value, Ballot.Zero)));
        }

        var replies = await Acceptor.AskAsync(
            [.. Enumerable.Range(0, 20).Select(i => ReadCall($"large/{i}"))], default);

        for (var i = 0; i < 20; i++)
        {
            var report = Assert.IsType<AcceptorReply.Report>(replies[i]);
            Assert.Equal(B(i + 1), report.AcceptedBallot);
            Assert.True(report.Value.Span.SequenceEqual(value));
        }
    }
}
