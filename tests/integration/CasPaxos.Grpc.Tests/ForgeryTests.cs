using CasPaxos.Acceptors;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using Google.Protobuf;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Grpc.Tests;

/// <summary>
/// An attacker between a client and a node cannot forge an answer. The client ignores a forged answer, and reports that
/// the request may have taken effect.
/// </summary>
public sealed class ForgeryTests : IAsyncLifetime
{
    private TestCluster _nodes = null!;
    private Interposer _between = null!;
    private GrpcCluster _cluster = null!;

    public async ValueTask InitializeAsync()
    {
        _nodes = await TestCluster.StartAsync();
        _between = await Interposer.StartAsync(_nodes.Addresses[0]);
        await GrpcCluster.InitializeAsync(_nodes.Addresses, TestCluster.Patient);
        _cluster = await GrpcCluster.OpenAsync([_between.Address], TestCluster.Patient);
        Assert.IsType<AcceptorReply.Report>(await _cluster.Acceptors[0].AskAsync(ReadCall("through it")));
    }

    public async ValueTask DisposeAsync()
    {
        _cluster.Dispose();
        await _between.DisposeAsync();
        await _nodes.DisposeAsync();
    }

    [Fact]
    public async Task A_refusal_that_was_turned_into_a_promise_is_no_promise()
    {
        await _cluster.Acceptors[0].AskAsync(PrepareCall("a", B(9)));
        _between.OnReply = frame =>
        {
            var reply = Reply.Parser.ParseFrom(frame.Body);
            reply.Answers.Answers_[0] = new Answer { Kind = Answer.Types.Kind.Promised };
            return [new Frame { Body = reply.ToByteString(), Seals = { frame.Seals } }];
        };

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => _cluster.Acceptors[0].AskAsync(PrepareCall("a", B(5))));

        Assert.True(failure.MayHaveTakenEffect);
        Assert.Contains("changed", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failure_that_was_made_up_does_not_say_that_nothing_took_effect()
    {
        _between.OnReply = frame =>
        {
            var reply = Reply.Parser.ParseFrom(frame.Body);
            var failed = new Reply { Id = reply.Id, Failure = new Failure { Message = "nothing happened" } };
            return [new Frame { Body = failed.ToByteString(), Seals = { frame.Seals } }];
        };

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => _cluster.Acceptors[0].AskAsync(AcceptCall("a", B(5), "value")));

        Assert.True(failure.MayHaveTakenEffect);
    }

    [Fact]
    public async Task An_answer_of_before_is_no_answer_now()
    {
        Frame? old = null;
        _between.OnReply = frame => [old ??= frame];
        await _cluster.Acceptors[0].AskAsync(PrepareCall("a", B(1)));

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => _cluster.Acceptors[0].AskAsync(PrepareCall("a", B(2))));

        Assert.True(failure.MayHaveTakenEffect);
    }

    [Fact]
    public async Task Two_answers_that_changed_places_are_none()
    {
        Frame? held = null;
        _between.OnReply = frame =>
        {
            if (held is null)
            {
                held = frame;
                return [];
            }

            return [frame, held];
        };

        var asked = Enumerable.Range(0, 2).Select(
            i => _cluster.Acceptors[0].AskAsync(PrepareCall($"{i}", B(1))));
        var failures = await Task.WhenAll(
            asked.Select(one => Assert.ThrowsAsync<AcceptorUnavailableException>(() => one)));

        Assert.All(failures, failure => Assert.True(failure.MayHaveTakenEffect));
    }

    [Fact]
    public async Task A_node_that_says_that_it_needs_no_secret_is_not_believed()
    {
        await using var between = await Interposer.StartAsync(_nodes.Addresses[0]);
        between.OnReply = frame =>
        {
            var welcome = Welcome.Parser.ParseFrom(frame.Body);
            welcome.Sealed = false;
            return [new Frame { Body = welcome.ToByteString() }];
        };

        var failure = await Assert.ThrowsAsync<GrpcClusterException>(
            () => GrpcCluster.OpenAsync([between.Address], TestCluster.Patient));

        Assert.Contains("does not prove that it knows the cluster's secret", failure.Message, StringComparison.Ordinal);
    }
}
