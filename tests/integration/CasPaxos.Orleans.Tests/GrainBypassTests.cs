using CasPaxos.Acceptors;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Orleans.Tests;

/// <summary>A silo asks a store itself while the acceptor grain has no silo, fails, or is beyond a cut.</summary>
public sealed class GrainBypassTests
{
    private static readonly Ballot Five = new(5, new ProposerId(Guid.NewGuid()));
    private static readonly AcceptorCall[] Accept =
        [new(new RegisterKey("past"), new AcceptorRequest.Accept(1, Five, new byte[1], Ballot.Zero))];

    private readonly Grain _grain = new();
    private readonly Store _store = new();
    private readonly AcceptorGrainProxy _proxy;
    private bool _isPlaced = true;

    public GrainBypassTests()
    {
        var slot = new OpenedSlot(_store, Guid.NewGuid(), CanList: true, _ => Task.FromResult(new SlotStatus(null)));
        _proxy = new AcceptorGrainProxy(
            slot: 0,
            slot.Incarnation,
            _grain,
            TimeSpan.FromMinutes(3),
            findLocal: null,
            new GrainBypass(() => slot, () => _isPlaced, TimeProvider.System));
    }

    [Fact]
    public async Task A_grain_without_a_silo_is_not_called()
    {
        _isPlaced = false;

        var reply = await AskAsync();
        var page = await _proxy.ScanAsync(new ScanRequest(1, "", null, 10), CancellationToken.None);
        var description = await _proxy.DescribeAsync(CancellationToken.None);

        Assert.Equal(_store.Reply, reply);
        Assert.True(page.Complete);
        Assert.Equal((null, null), (description.Silo, description.Problem));
        Assert.Equal(0, _grain.Batches);
    }

    [Fact]
    public async Task A_grain_beyond_a_cut_gets_one_batch_and_is_used_again_when_it_answers()
    {
        var healed = new TaskCompletionSource();
        _grain.Way = healed.Task;
        for (var batch = 0; batch < 10; batch++)
        {
            Assert.Equal(_store.Reply, await AskAsync());
        }

        Assert.Equal(1, _grain.Batches);
        healed.SetResult();
        await Eventually.HoldsAsync(async () => await AskAsync() == Grain.Reply);
    }

    // Rule 22: the copy that went to the grain may have been accepted.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_the_grain_has_failed_the_store_cannot_prove_that_an_accept_had_no_effect(bool throws)
    {
        _grain.Way = Task.FromException(new OrleansException("The silo is stopping."));
        _store.Reply = throws ? null : new AcceptorReply.Failed(MayHaveTakenEffect: false, "The queue is full.");

        var mayHaveTakenEffect = throws
            ? (await Assert.ThrowsAsync<AcceptorUnavailableException>(AskAsync)).MayHaveTakenEffect
            : Assert.IsType<AcceptorReply.Failed>(await AskAsync()).MayHaveTakenEffect;

        Assert.True(mayHaveTakenEffect);
        Assert.True(_store.Asked.Task.IsCompleted);
    }

    [Fact]
    public async Task A_late_grain_still_counts_if_this_silo_cannot_reach_the_store()
    {
        (_grain.Way, _store.Reply) = (_store.Asked.Task, null);

        Assert.Equal(Grain.Reply, await AskAsync());
    }

    [Fact]
    public async Task The_timeout_of_the_grain_does_not_end_the_wait_for_a_slow_store()
    {
        var slot = new OpenedSlot(_store, Guid.NewGuid(), CanList: true, _ => Task.FromResult(new SlotStatus(null)));
        var bypass = new GrainBypass(() => slot, () => true, TimeProvider.System);
        var proxy = new AcceptorGrainProxy(0, slot.Incarnation, _grain, TimeSpan.FromMilliseconds(20), null, bypass);
        (_grain.Way, _store.Delay) = (new TaskCompletionSource().Task, TimeSpan.FromMilliseconds(200));

        Assert.Equal(_store.Reply, Assert.Single(await proxy.AskAsync(Accept, CancellationToken.None)));
    }

    [Fact]
    public async Task A_prepare_that_is_only_slow_is_promised_although_its_second_copy_is_refused_first()
    {
        var clock = new ManualClock();
        var slot = new OpenedSlot(_store, Guid.NewGuid(), CanList: true, _ => Task.FromResult(new SlotStatus(null)));
        var bypass = new GrainBypass(() => slot, () => true, clock);
        var proxy = new AcceptorGrainProxy(0, slot.Incarnation, _grain, TimeSpan.FromMinutes(3), null, bypass, clock);
        _grain.Way = _store.Asked.Task;
        _grain.Given = new AcceptorReply.Promised(Ballot.Zero, default);
        _store.Reply = new AcceptorReply.Refused(Five, Ballot.Zero);

        var replies = proxy.AskAsync([new(new("slow"), new AcceptorRequest.Prepare(1, Five))], default);
        clock.Advance(TimeSpan.FromMilliseconds(250)); // Enough for the second copy, but not to give up the first.

        Assert.IsType<AcceptorReply.Promised>(Assert.Single(await replies));
    }

    [Fact]
    public async Task A_grain_that_answers_probes_is_awaited_for_longer_than_its_timeout()
    {
        var slow = new TaskCompletionSource();
        var proxy = new AcceptorGrainProxy(0, Guid.NewGuid(), _grain, TimeSpan.FromMilliseconds(20));
        _grain.Answered = slow.Task;

        var call = proxy.AskAsync(Accept, CancellationToken.None);
        await Eventually.HoldsAsync(() => Task.FromResult(call.IsCompleted || _grain.Probes >= 5));
        slow.SetResult();

        Assert.Equal(Grain.Reply, Assert.Single(await call));
    }

    [Fact]
    public async Task A_grain_that_answers_no_probe_is_given_up()
    {
        var proxy = new AcceptorGrainProxy(0, Guid.NewGuid(), _grain, TimeSpan.FromMilliseconds(20));
        _grain.Way = new TaskCompletionSource().Task;

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => proxy.AskAsync(Accept, default));

        Assert.True(failure.MayHaveTakenEffect);
        Assert.Equal(1, _grain.Probes);
    }

    private async Task<AcceptorReply> AskAsync() =>
        Assert.Single(await _proxy.AskAsync(Accept, CancellationToken.None));

    private sealed class Store : IAcceptor
    {
        /// <summary>Null to throw.</summary>
        public AcceptorReply? Reply { get; set; } = new AcceptorReply.Accepted(Five);

        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TimeSpan Delay { get; set; }

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            Asked.TrySetResult();
            await Task.Delay(Delay, cancellationToken);
            return [Reply ?? throw new AcceptorUnavailableException("not sent", mayHaveTakenEffect: false)];
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            Task.FromResult(new ScanPage([], Complete: true));

        public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }

    private sealed class Grain : IAcceptorGrain
    {
        public static readonly AcceptorReply Reply = new AcceptorReply.Accepted(Ballot.Zero);

        /// <summary>Each call waits for this.</summary>
        public Task Way { get; set; } = Task.CompletedTask;

        /// <summary>The number of calls other than probes.</summary>
        public int Batches { get; private set; }

        public int Probes { get; private set; }

        /// <summary>Each batch then waits for this, as for a slow store.</summary>
        public Task Answered { get; set; } = Task.CompletedTask;

        public AcceptorReply Given { get; set; } = Reply;

        public async Task<Answer<AcceptorReplyMessage[]>> AskAsync(Guid nonce, AcceptorBatch batch)
        {
            Batches += Math.Sign(batch.Calls.Length);
            Probes += 1 - Math.Sign(batch.Calls.Length);
            await Way;
            await (batch.Calls.Length == 0 ? Task.CompletedTask : Answered);
            return new(nonce, [.. batch.Calls.Select(_ => AcceptorReplyMessage.From(Given))]);
        }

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
