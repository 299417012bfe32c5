using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing.Clocks;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>A quorum that is slow is not taken for a dead one, and a dead one is not waited for.</summary>
public sealed class SlowQuorumTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly Cluster _cluster = new();
    private readonly ManualClock _time = new();

    [Fact]
    public async Task A_phase_that_is_only_slow_is_not_begun_again()
    {
        var client = _cluster.Client(time: _time);
        var releases = Hold();
        var put = PutAsync(client, 0);
        await _cluster.CalledAsync(3);

        await PassAsync(seconds: 3);
        Array.ForEach(releases, release => release());

        Assert.IsType<Outcome.Applied>(await put);
        Assert.Equal(0, client.Statistics(Register(0))!.FailedAttempts);
    }

    [Fact]
    public async Task A_phase_is_begun_again_when_a_slot_that_has_failed_it_is_back_and_another_one_hangs()
    {
        var client = _cluster.Client(time: _time);
        _cluster.Acceptors[0].Down = true;
        _cluster.Acceptors[1].Hold();
        var put = PutAsync(client, 0);
        await _cluster.CalledAsync(3);

        _cluster.Acceptors[0].Down = false;
        await Wait.UntilAsync(() =>
        {
            _time.Advance(Second / 50);
            return put.IsCompleted;
        });

        Assert.IsType<Outcome.Applied>(await put);
    }

    [Theory]
    [InlineData(9, true)]
    [InlineData(20, false)]
    public async Task An_operation_waits_up_to_thirty_seconds_while_a_quorum_answers_others(int others, bool isApplied)
    {
        var cluster = new Cluster(slots: 1);
        var slow = new SlowAcceptor(cluster.Acceptors[0], _time);
        var client = new RegisterClient(
            cluster.Configuration, [slow], options: new RegisterClientOptions { AttemptsMax = 1 }, time: _time);
        var puts = Enumerable.Range(0, others + 1).Select(i => PutAsync(client, i)).ToArray();

        for (var phase = 1; !puts[^1].IsCompleted; phase++)
        {
            await Wait.UntilAsync(() => puts[^1].IsCompleted || slow.Batches >= phase);
            await PassAsync(seconds: 1);
        }

        Assert.All(await Task.WhenAll(puts[..9]), outcome => Assert.IsType<Outcome.Applied>(outcome));
        if (isApplied)
        {
            Assert.IsType<Outcome.Applied>(await puts[^1]);
        }
        else
        {
            var reason = Assert.IsType<Outcome.Unavailable>(await puts[^1]).Reason;
            Assert.Contains("Too many operations at once", reason, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Without_a_quorum_it_fails_after_five_seconds_and_names_the_silent_slots()
    {
        var client = _cluster.Client(new RegisterClientOptions { OverdueAfter = Second }, time: _time);
        Assert.IsType<Outcome.Applied>(await PutAsync(client, 1));
        await _cluster.CalledAsync(6);
        _cluster.Acceptors[0].Hold();
        _cluster.Acceptors[1].Hold();
        var first = PutAsync(client, 0);
        await _cluster.CalledAsync(9);
        await PassAsync(seconds: 2);
        var later = PutAsync(client, 1); // It would begin with its accept, and then be in doubt.

        await PassAsync(seconds: 2);
        Assert.False(first.IsCompleted);
        await PassAsync(seconds: 3);

        foreach (var outcome in await Task.WhenAll(first, later).WaitAsync(TimeSpan.FromMinutes(1)))
        {
            Assert.Matches(
                "No quorum answered within 5 s.*replica 0: no answer.*replica 1: no answer",
                Assert.IsType<Outcome.Unavailable>(outcome).Reason);
        }
    }

    [Theory]
    [InlineData(8, true)]
    [InlineData(10, false)]
    public async Task A_cold_store_may_be_silent_for_less_than_ten_seconds(int seconds, bool isApplied)
    {
        var cluster = new Cluster(slots: 1);
        var cold = new SlowAcceptor(cluster.Acceptors[0], _time) { IsCold = true };
        var release = cluster.Acceptors[0].Hold();
        var put = PutAsync(new RegisterClient(cluster.Configuration, [cold], time: _time), 0);
        await Wait.UntilAsync(() => cold.Batches > 0);

        await PassAsync(seconds);
        if (isApplied)
        {
            await cluster.CalledAsync(1);
            release();
            await Wait.UntilAsync(() => put.IsCompleted || cold.Batches > 1);
            await PassAsync(seconds: 1);
        }

        Assert.Equal(isApplied, await put.WaitAsync(TimeSpan.FromMinutes(1)) is Outcome.Applied);
    }

    [Theory]
    [InlineData(-1)] // Timeout.InfiniteTimeSpan, which a calculation of the remaining time can give too.
    [InlineData(-2)]
    public async Task A_negative_timeout_is_over_at_once(int milliseconds)
    {
        Hold();
        var timeout = TimeSpan.FromMilliseconds(milliseconds);
        var put = _cluster.Client(time: _time).ExecuteAsync(
            Register(0), RegisterClient.NewOperation(new Change.Put(Bytes("x"))), timeout);

        await PassAsync(seconds: 1);

        Assert.IsType<Outcome.Unavailable>(await put.WaitAsync(TimeSpan.FromMinutes(1)));
    }

    private static RegisterKey Register(int number) => new($"register {number}");

    private static Task<Outcome> PutAsync(RegisterClient client, int register) => client.ExecuteAsync(
        Register(register),
        new Operation(new OperationId(Guid.NewGuid()), new Change.Put(Bytes("x"))),
        Deadline.PatientArgument);

    private Action[] Hold() => Array.ConvertAll(_cluster.Acceptors, acceptor => acceptor.Hold());

    private async Task PassAsync(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _time.Advance(Second);
            await Task.Delay(5); // Timers are handled on other threads.
        }
    }

    /// <summary>Needs a second for each batch.</summary>
    private sealed class SlowAcceptor(IAcceptor acceptor, TimeProvider time) : IAcceptor, IDiskAcceptor
    {
        private int _batches;

        public int Batches => _batches;

        public bool IsCold { get; init; }

        public TimeSpan ScanDebt => TimeSpan.Zero;

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            var second = Task.Delay(Second, time, cancellationToken);
            Interlocked.Increment(ref _batches);
            await second;
            return await acceptor.AskAsync(batch, cancellationToken);
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            acceptor.ScanAsync(request, cancellationToken);
    }
}
