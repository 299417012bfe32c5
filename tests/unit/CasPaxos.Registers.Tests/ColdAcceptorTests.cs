using System.Threading.Channels;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>What a client does for a store whose rows are not cached.</summary>
public sealed class ColdAcceptorTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ColdAcceptor _store = new();
    private readonly ManualClock _time = new();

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

    [Fact]
    public async Task A_backlog_of_prepares_is_sent_in_small_batches()
    {
        var (queue, replies) = (new AcceptorQueue(0, _store, new(), TimeProvider.System), new Replies());
        var prepare = new AcceptorRequest.Prepare(1, new Ballot(1, new ProposerId(Guid.NewGuid())));
        var attempts = Enumerable.Range(0, 500).ToList();

        attempts.ForEach(attempt => queue.Enqueue(new($"{attempt}"), prepare, attempt, replies));
        _store.Disk.SetResult();
        await Task.WhenAll(attempts.Select(_ => replies.NextAsync()));

        Assert.Equal(ColdLanes.PreparesMax, _store.BatchMax);
    }

    [Theory]
    [InlineData(0, 1000, 1, 400)] // The users' share of the time.
    [InlineData(900, 1000, 1, 900)] // The disk's.
    [InlineData(900, 50, 1, 1900)] // The rate stays a limit.
    [InlineData(900, 500, 0, 100)] // A late job keeps only to its rate.
    public async Task A_periodic_job_rests_after_a_page(int debt, int rate, int patientHours, int rest)
    {
        _store.ScanDebt = TimeSpan.FromMilliseconds(debt);

        await AssertRestAsync(Pace.ForPeriodic(Connect(), rate, TimeSpan.FromHours(patientHours)), rest);
    }

    [Theory]
    [InlineData(900, true, 300)]
    [InlineData(200, true, 200)] // Most of the page's time was not that of the disk.
    [InlineData(0, true, 100)]
    [InlineData(900, false, 100)]
    public async Task A_job_with_a_default_rate_keeps_to_a_quarter_of_a_cold_disk(int debt, bool isDefault, int rest)
    {
        _store.ScanDebt = TimeSpan.FromMilliseconds(debt);
        var pace = new Pace(_time, rate: 500) { HasDefaultRate = isDefault };

        pace.ShareDisksOf(Connect());

        await AssertRestAsync(pace, rest);
    }

    [Fact]
    public async Task A_slow_start_is_not_paid_for_with_a_long_rest()
    {
        _store.ScanDebt = TimeSpan.FromMinutes(1);
        var pace = new Pace(_time, rate: 500) { HasDefaultRate = true };
        pace.ShareDisksOf(Connect());

        _time.Advance(TimeSpan.FromSeconds(20));

        await AssertRestAsync(pace, rest: 6000);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_progress_says_whether_a_job_keeps_to_its_share(bool isDefault)
    {
        var reported = new TaskCompletionSource<JobProgress>();
        var pace = new Pace(_time, rate: 500, progress => Task.FromResult(reported.TrySetResult(progress)))
        {
            HasDefaultRate = isDefault,
        };
        pace.ShareDisksOf(Connect());
        _time.Advance(TimeSpan.FromSeconds(1));

        await pace.AddAsync(registers: 100, bytes: 0, default);

        Assert.Equal(isDefault, (await reported.Task.WaitAsync(Patience)).SharesDisks);
    }

    private RegisterClient Connect() =>
        new(Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]), [_store], time: _time);

    /// <summary>The page has 100 registers, and takes 100 ms.</summary>
    private async Task AssertRestAsync(Pace pace, int rest)
    {
        _time.Advance(TimeSpan.FromMilliseconds(100));

        var resting = pace.AddAsync(registers: 100, bytes: 0, default);

        await Task.Run(() => _time.Advance(TimeSpan.FromMilliseconds(rest - 1)));
        Assert.NotSame(resting, await Task.WhenAny(resting, Task.Delay(20)));
        _time.Advance(TimeSpan.FromMilliseconds(1));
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

        public int BatchMax { get; private set; }

        public TimeSpan ScanDebt { get; set; }

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            BatchMax = Math.Max(BatchMax, batch.Count);
            await (batch.Any(static call => call.Request is AcceptorRequest.Prepare) ? Disk.Task : Task.CompletedTask);
            return [.. batch.Select(static _ => new AcceptorReply.Denied("The test needs only the order."))];
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
