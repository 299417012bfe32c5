using System.Threading.Channels;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Time.Testing;

namespace CasPaxos.Registers.Tests;

/// <summary>What a client does for a store whose rows are not cached.</summary>
public sealed class ColdAcceptorTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ColdAcceptor _store = new();

    [Fact]
    public async Task An_accept_passes_waiting_prepares_but_not_one_of_its_key()
    {
        var (queue, replies) = (new AcceptorQueue(0, _store, new(), TimeProvider.System), new Replies());
        var ballot = new Ballot(1, new ProposerId(Guid.NewGuid()));
        var accept = new AcceptorRequest.Accept(1, ballot, new byte[1], Ballot.Zero);

        queue.Enqueue(new("cold"), new AcceptorRequest.Prepare(1, ballot), attempt: 1, replies);
        queue.Enqueue(new("cold"), accept, attempt: 2, replies);
        queue.Enqueue(new("active"), accept, attempt: 3, replies);

        Assert.Equal(3, await replies.NextAsync());
        _store.Disk.SetResult();
        Assert.Equal((1, 2), (await replies.NextAsync(), await replies.NextAsync()));
    }

    [Theory]
    [InlineData(0, 1000, 1, 400)] // The users' share of the time.
    [InlineData(900, 1000, 1, 900)] // The disk's.
    [InlineData(900, 50, 1, 1900)] // The rate stays a limit.
    [InlineData(900, 500, 0, 100)] // A late job keeps only to its rate.
    public async Task A_periodic_job_rests_after_a_page(int debt, int rate, int patientHours, int rest)
    {
        var time = new FakeTimeProvider();
        _store.ScanDebt = TimeSpan.FromMilliseconds(debt);
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        var client = new RegisterClient(configuration, [_store], time: time);
        var pace = Pace.ForPeriodic(client, rate, TimeSpan.FromHours(patientHours));
        time.Advance(TimeSpan.FromMilliseconds(100));

        var resting = pace.AddAsync(registers: 100, bytes: 0, default);

        await Task.Run(() => time.Advance(TimeSpan.FromMilliseconds(rest - 1)));
        Assert.NotSame(resting, await Task.WhenAny(resting, Task.Delay(20)));
        time.Advance(TimeSpan.FromMilliseconds(1));
        await resting.WaitAsync(Patience);
    }

    private sealed class Replies : IReplyTarget
    {
        private readonly Channel<long> _attempts = Channel.CreateUnbounded<long>();

        public void Receive(int slot, long attempt, AcceptorReply reply) => _attempts.Writer.TryWrite(attempt);

        public Task<long> NextAsync() => _attempts.Reader.ReadAsync().AsTask().WaitAsync(Patience);
    }

    private sealed class ColdAcceptor : IAcceptor, IDiskAcceptor
    {
        public TaskCompletionSource Disk { get; } = new();

        public bool IsCold => true;

        public TimeSpan ScanDebt { get; set; }

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            await (batch.Any(static call => call.Request is AcceptorRequest.Prepare) ? Disk.Task : Task.CompletedTask);
            return [.. batch.Select(static _ => new AcceptorReply.Denied("The test needs only the order."))];
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
