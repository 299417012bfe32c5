using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Tests;

/// <summary>Messages to an acceptor grain are lost, as when a connection closes.</summary>
public sealed class GrainAcceptorTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);
    private static readonly Ballot Five = new(5, new ProposerId(Guid.NewGuid()));
    private static readonly AcceptorCall[] Batch = [new(new RegisterKey("lost"), new AcceptorRequest.Prepare(1, Five))];

    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_message_that_is_lost_is_sent_again_long_before_the_deadline()
    {
        var grain = new ScriptedAcceptor(ask => ask == 0 ? Silence() : Promise());

        var clock = Stopwatch.StartNew();
        var replies = await Over(grain).AskAsync(Batch, CancellationToken.None);

        Assert.IsType<AcceptorReply.Promised>(Assert.Single(replies));
        Timing.RequireBelow(clock.Elapsed, Deadline / 2, "The call");
        Assert.Equal(2, grain.Asked);
    }

    [Fact]
    public async Task The_first_answer_counts_when_it_comes_late()
    {
        var grain = new ScriptedAcceptor(ask => ask == 0 ? LateAsync() : Silence());

        var replies = await Over(grain).AskAsync(Batch, CancellationToken.None);

        Assert.IsType<AcceptorReply.Promised>(Assert.Single(replies));
    }

    // Orleans creates an exception of any type that a message names. So the exception does not prove who has thrown it.
    [Fact]
    public async Task An_exception_that_says_that_nothing_took_effect_proves_nothing()
    {
        var grain = new ScriptedAcceptor(_ => Task.FromException<AcceptorReplyMessage[]>(
            new AcceptorUnavailableException("nothing was sent", mayHaveTakenEffect: false)));

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => Over(grain).AskAsync(Batch, CancellationToken.None));

        Assert.True(failure.MayHaveTakenEffect);
    }

    // A client can send a message that Orleans takes for the answer to a call of a silo.
    [Fact]
    public async Task An_answer_of_somebody_who_has_not_seen_the_call_is_not_believed()
    {
        var grain = new ScriptedAcceptor(_ => Promise(), forged: true);

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => Over(grain).AskAsync(Batch, CancellationToken.None));

        Assert.True(failure.MayHaveTakenEffect);
    }

    // The refusal contains the greatest accepted ballot. So it also tells whether a lost copy was accepted.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_refusal_of_an_accept_is_passed_on_however_often_the_accept_was_sent(bool twice)
    {
        var refused = new AcceptorReply.Refused(Five, Five);
        var grain = new ScriptedAcceptor(ask => twice && ask == 0 ? Silence() : Reply(refused));

        var replies = await Over(grain).AskAsync(
            [new(new RegisterKey("lost"), new AcceptorRequest.Accept(1, Five, new byte[1], Ballot.Zero))],
            CancellationToken.None);

        Assert.Equal(refused, Assert.Single(replies));
    }

    // Orleans may deliver a message twice. If one copy was not processed, the other one may still have been.
    [Fact]
    public async Task A_silo_that_has_not_carried_out_an_accept_does_not_prove_that_it_had_no_effect()
    {
        var grain = new ScriptedAcceptor(
            _ => Reply(new AcceptorReply.Failed(MayHaveTakenEffect: false, "The queue is full.")));

        var replies = await Over(grain).AskAsync(
            [new(new RegisterKey("lost"), new AcceptorRequest.Accept(1, Five, new byte[1], Ballot.Zero))],
            CancellationToken.None);

        Assert.True(Assert.IsType<AcceptorReply.Failed>(Assert.Single(replies)).MayHaveTakenEffect);
    }

    // The first copy was promised, but the answer is lost. The proposer must not wait for it.
    [Fact]
    public async Task A_prepare_that_was_refused_for_its_own_ballot_has_failed()
    {
        var grain = new ScriptedAcceptor(ask => ask == 0 ? Silence() : Reply(new AcceptorReply.Refused(Five, Five)));

        var replies = await Over(grain).AskAsync(Batch, CancellationToken.None);

        Assert.IsType<AcceptorReply.Failed>(Assert.Single(replies));
    }

    [Fact]
    public async Task An_accept_that_was_sent_twice_and_accepted_is_accepted()
    {
        var grain = new ScriptedAcceptor(ask => ask == 0 ? Silence() : Reply(new AcceptorReply.Accepted(Five)));

        var replies = await Over(grain).AskAsync(
            [new(new RegisterKey("lost"), new AcceptorRequest.Accept(1, Five, new byte[1], Ballot.Zero))],
            CancellationToken.None);

        Assert.IsType<AcceptorReply.Accepted>(Assert.Single(replies));
    }

    [Fact]
    public async Task An_erasure_is_not_sent_twice()
    {
        var grain = new ScriptedAcceptor(_ => LateAsync());

        await Over(grain).AskAsync(
            [new(new RegisterKey("lost"), new AcceptorRequest.Erase(1, Five, 1))], CancellationToken.None);

        Assert.Equal(1, grain.Asked);
    }

    [Fact]
    public async Task What_is_answered_in_time_is_sent_once()
    {
        var grain = new ScriptedAcceptor(_ => Promise());

        await Over(grain).AskAsync(Batch, CancellationToken.None);

        Assert.Equal(1, grain.Asked);
    }

    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_silo_that_is_gone_costs_no_deadline_and_the_message_may_have_arrived()
    {
        var grain = new ScriptedAcceptor(ask => ask == 0
            ? Silence()
            : Task.FromException<AcceptorReplyMessage[]>(new SiloUnavailableException("gone")));

        var clock = Stopwatch.StartNew();
        var thrown = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => Over(grain).AskAsync(Batch, CancellationToken.None));

        Assert.True(thrown.MayHaveTakenEffect);
        Timing.RequireBelow(clock.Elapsed, Deadline / 2, "The call");
    }

    private static AcceptorGrainProxy Over(ScriptedAcceptor grain) =>
        new(0, Guid.NewGuid(), grain, Deadline);

    private static Task<AcceptorReplyMessage[]> Promise() => Reply(new AcceptorReply.Promised(Ballot.Zero, default));

    private static Task<AcceptorReplyMessage[]> Reply(AcceptorReply reply) =>
        Task.FromResult<AcceptorReplyMessage[]>([AcceptorReplyMessage.From(reply)]);

    private static Task<AcceptorReplyMessage[]> Silence() => new TaskCompletionSource<AcceptorReplyMessage[]>().Task;

    private static async Task<AcceptorReplyMessage[]> LateAsync()
    {
        await Task.Delay(500);
        return await Promise();
    }

    /// <summary>An acceptor whose answer depends on the number of the message.</summary>
    private sealed class ScriptedAcceptor(Func<int, Task<AcceptorReplyMessage[]>> answer, bool forged = false)
        : IAcceptorGrain
    {
        public int Asked { get; private set; }

        public async Task<Answer<AcceptorReplyMessage[]>> AskAsync(Guid nonce, AcceptorBatch batch) =>
            new(forged ? Guid.NewGuid() : nonce, await answer(Asked++));

        public Task<Answer<ScanPageMessage>> ScanAsync(Guid nonce, ScanRequestMessage request) =>
            throw new NotSupportedException();

        public Task<Answer<ConfiguredMessage>> ConfigureAsync(Guid nonce, Guid incarnation, byte[] configuration) =>
            throw new NotSupportedException();

        public Task<Answer<NoticesMessage?>> PollAsync(Guid nonce, NoticeRequest request) =>
            throw new NotSupportedException();

        public Task<Answer<AcceptorDescription>> DescribeAsync(Guid nonce, Guid incarnation) =>
            throw new NotSupportedException();
    }
}
