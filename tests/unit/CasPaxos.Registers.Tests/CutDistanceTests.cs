using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Registers.Tests;

/// <summary>The limit of a hold follows the distance, and nothing else (rule 31). Times are in milliseconds.</summary>
public sealed class CutDistanceTests
{
    [Theory]
    [InlineData(0, 75)]
    [InlineData(169, 244)]
    public async Task The_first_hold_of_a_node_allows_for_a_round_trip(int trip, int limit) =>
        Assert.Equal([limit], await FindLimitsAsync(trip, (Opening: trip, Holding: trip)));

    [Fact]
    public async Task After_a_hold_of_a_distant_database_has_expired_the_limit_allows_for_twice_its_time() =>
        Assert.Equal([75, 835], await FindLimitsAsync(trip: 0, (190, 380), (190, 380)));

    [Fact]
    public async Task A_hold_that_has_waited_for_a_lock_counts_for_at_most_twelve_openings() =>
        Assert.Equal([75, 99], await FindLimitsAsync(trip: 0, (2, 500), (2, 2)));

    [Theory]
    [InlineData(400, 2)]
    [InlineData(2, 400)]
    public async Task One_slow_opening_does_not_make_a_database_distant(int first, int second) =>
        Assert.Equal([75, 99], await FindLimitsAsync(trip: 0, (first, 500), (second, 2)));

    [Fact]
    public async Task A_faster_hold_that_expires_too_does_not_lower_the_limit() =>
        Assert.Equal([75, 835, 835], await FindLimitsAsync(trip: 0, (190, 380), (190, 10), (190, 380)));

    /// <summary>Returns the limit of each hold. All attempts but the last expire.</summary>
    private static async Task<List<int>> FindLimitsAsync(int trip, params (int Opening, int Holding)[] attempts)
    {
        var store = new Store(trip, attempts);
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        await using var cut = await Cut.TakeAsync(new RegisterClient(configuration, [store], time: store), default);
        return store.Limits;
    }

    /// <summary>Answers at once. It is also the clock, which only its calls advance. The timers are real.</summary>
    private sealed class Store(int trip, (int Opening, int Holding)[] attempts)
        : TimeProvider, IAcceptor, ISnapshotSource, ISnapshotStore
    {
        private Guid _opened;
        private long _now;

        public List<int> Limits { get; } = [];

        public ISnapshotStore Snapshots => this;

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => _now;

        public Task<Guid> OpenAsync(long epoch, CancellationToken cancellationToken)
        {
            _now += attempts[Limits.Count].Opening;
            return Task.FromResult(_opened = Guid.NewGuid());
        }

        public Task HoldAsync(Guid snapshot, TimeSpan limit, CancellationToken cancellationToken)
        {
            _now += attempts[Limits.Count].Holding;
            Limits.Add((int)limit.TotalMilliseconds);
            return Task.CompletedTask;
        }

        public Task<bool> ReleaseAsync(Guid snapshot, CancellationToken cancellationToken) =>
            Task.FromResult(Limits.Count == attempts.Length);

        /// <summary>The ping names no snapshot. The drops of real ones run in the background.</summary>
        public Task DropAsync(Guid snapshot, CancellationToken cancellationToken)
        {
            if (trip > 0 && snapshot != _opened)
            {
                _now += trip;
            }

            return Task.CompletedTask;
        }

        public Task<CutPage> ReadAsync(
            Guid snapshot, RegisterKey? after, int limit, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
