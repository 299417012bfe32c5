using CasPaxos.Acceptors;
using CasPaxos.Grpc.Serving;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Grpc.Tests;

/// <summary>A failure comes in time, and tells truthfully whether the batch may have taken effect.</summary>
public sealed class FailureTests : IAsyncLifetime
{
    private TestCluster _nodes = null!;
    private TcpProxy _proxy = null!;

    public async ValueTask InitializeAsync()
    {
        _nodes = await TestCluster.StartAsync();
        await GrpcCluster.InitializeAsync(_nodes.Addresses, TestCluster.Patient);
        _proxy = ProxyOf(_nodes.Servers[0]);
    }

    public async ValueTask DisposeAsync()
    {
        await _proxy.DisposeAsync();
        await _nodes.DisposeAsync();
    }

    [Fact]
    public async Task What_was_never_sent_has_no_effect_and_what_was_sent_may_have_one()
    {
        using var cluster = await OpenAsync(TestCluster.Patient);
        var acceptor = cluster.Acceptors[0];
        await acceptor.AskAsync(AcceptCall("before", B(1), "v"));

        // The proxy cannot tell a request from HTTP/2's own frames, so the node says when to cut.
        _nodes.Nodes[0].Asked = _ =>
        {
            _proxy.Mode = ProxyMode.Refuse;
            return Task.CompletedTask;
        };
        var cut = await FailAsync(acceptor, "cut");
        await Eventually.HoldsAsync(() => Task.FromResult(_nodes.Nodes[0].Count == 2));
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.AskAsync(ReadCall("a")));
        var refused = await FailAsync(acceptor, "refused");

        Assert.True(cut.MayHaveTakenEffect);
        Assert.False(refused.MayHaveTakenEffect);
        Assert.Equal(2, _nodes.Nodes[0].Count); // "before" and "cut": only the answer to "cut" was lost.
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_the_node_says_of_the_effect_is_passed_on(bool mayHaveTakenEffect)
    {
        using var cluster = await OpenAsync(TestCluster.Patient);
        _nodes.Nodes[0].Asked = _ => throw new AcceptorUnavailableException("the disk is full", mayHaveTakenEffect);

        var failure = await FailAsync(cluster.Acceptors[0], "a");

        Assert.Equal(mayHaveTakenEffect, failure.MayHaveTakenEffect);
        Assert.Contains("the disk is full", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_defect_of_the_store_is_a_failure_of_unknown_effect_and_the_node_serves_on()
    {
        using var cluster = await OpenAsync(TestCluster.Patient);
        _nodes.Nodes[0].Asked = _ => throw new InvalidCastException("a defect");
        var failure = await FailAsync(cluster.Acceptors[0], "a");
        _nodes.Nodes[0].Asked = null;

        Assert.True(failure.MayHaveTakenEffect);
        Assert.IsType<AcceptorReply.Accepted>(await cluster.Acceptors[0].AskAsync(AcceptCall("a", B(1), "v")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_slow_batch_is_given_up_in_time_and_holds_up_no_other()
    {
        var options = TestCluster.Patient with { BatchTimeout = TimeSpan.FromSeconds(15) };
        using var cluster = await OpenAsync(options);
        await cluster.Acceptors[0].AskAsync(ReadCall("a"));
        var gate = new TaskCompletionSource();
        _nodes.Nodes[0].Asked = batch => batch[0].Key.Text == "slow" ? gate.Task : Task.CompletedTask;

        var slow = FailAsync(cluster.Acceptors[0], "slow");
        Assert.IsType<AcceptorReply.Accepted>(
            await cluster.Acceptors[0].AskAsync(AcceptCall("quick", B(1), "v")));
        Assert.False(slow.IsCompleted);
        var failure = await slow;

        Assert.True(failure.MayHaveTakenEffect);
        Assert.Contains("no answer within 15 s", failure.Message, StringComparison.Ordinal);
        gate.SetResult();
    }

    [Fact]
    public async Task A_caller_that_stops_waiting_hears_that_the_batch_may_take_effect()
    {
        using var cluster = await OpenAsync(TestCluster.Patient);
        var arrived = new TaskCompletionSource();
        var gate = new TaskCompletionSource();
        _nodes.Nodes[0].Asked = _ =>
        {
            arrived.SetResult();
            return gate.Task;
        };
        using var stop = new CancellationTokenSource();

        var asked = cluster.Acceptors[0].AskAsync([AcceptCall("a", B(1), "v")], stop.Token);
        await arrived.Task;
        await stop.CancelAsync();
        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => asked);
        gate.SetResult();

        Assert.True(failure.MayHaveTakenEffect);
        await Eventually.HoldsAsync(() => Task.FromResult(_nodes.Nodes[0].Count == 1));
    }

    [Fact]
    public async Task A_node_that_stops_answers_what_it_has_begun()
    {
        await using var nodes = await TestCluster.StartAsync(
            1, options => options with { StopGrace = TimeSpan.FromSeconds(25) });
        using var cluster = await nodes.OpenAsync();
        await cluster.Acceptors[0].AskAsync(ReadCall("a"));
        var (asked, gate) = await HoldAsync("a");

        // The session's last answer can be lost as the connection closes, so a second request keeps it open.
        var (last, lastGate) = await HoldAsync("b");
        var stopped = nodes.Servers[0].StopAsync();
        gate.SetResult();

        Assert.IsType<AcceptorReply.Accepted>(await asked);
        lastGate.SetResult();
        Assert.True(await Record.ExceptionAsync(() => last)
            is null or AcceptorUnavailableException { MayHaveTakenEffect: true });
        await stopped;

        async Task<(Task<AcceptorReply> Answer, TaskCompletionSource Gate)> HoldAsync(string key)
        {
            var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var held = new TaskCompletionSource();
            nodes.Nodes[0].Asked = _ =>
            {
                arrived.SetResult();
                return held.Task;
            };
            var answer = cluster.Acceptors[0].AskAsync(AcceptCall(key, B(1), "v"));
            await arrived.Task;
            return (answer, held);
        }
    }

    [Fact]
    public async Task A_batch_that_the_node_does_not_take_in_one_piece_is_sent_in_parts_and_in_order()
    {
        await using var small = await TestCluster.StartAsync(1, options => options with { FrameBytesMax = 64 * 1024 });
        using var cluster = await small.OpenAsync();
        var batches = 0;
        small.Nodes[0].Asked = _ =>
        {
            batches++;
            return Task.CompletedTask;
        };
        var value = new string('v', 10_000);
        AcceptorCall[] batch =
        [
            .. Enumerable.Range(0, 20).Select(i => AcceptCall("same", B(i + 1), value)),
            AcceptCall("large", B(1), new string('v', 70_000)),
            AcceptCall("last", B(1), value),
        ];

        var replies = await cluster.Acceptors[0].AskAsync(batch, default);

        Assert.Equal(22, replies.Count);
        Assert.All(replies.Take(20), reply => Assert.IsType<AcceptorReply.Accepted>(reply));
        Assert.Contains("65536", Assert.IsType<AcceptorReply.Denied>(replies[20]).Reason, StringComparison.Ordinal);
        Assert.IsType<AcceptorReply.Accepted>(replies[21]);
        Assert.InRange(batches, 4, 6);
    }

    private static TcpProxy ProxyOf(AcceptorServer server) => new(server.Port);

    private Task<GrpcCluster> OpenAsync(PeerOptions options) =>
        GrpcCluster.OpenAsync([TestCluster.AddressOf(_proxy.Port)], options);

    private static Task<AcceptorUnavailableException> FailAsync(GrpcAcceptor acceptor, string key) =>
        Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.AskAsync(AcceptCall(key, B(1), "v")));
}
