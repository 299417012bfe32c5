using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

public sealed class CutExpiryTests
{
    private readonly ManualClock _time = new();

    [Fact]
    public async Task Reads_keep_all_snapshots_and_a_cut_that_nobody_reads_expires()
    {
        Store[] stores = [new(_time), new(_time), new(_time)];
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, stores.Select(static _ => Guid.NewGuid()));
        await using var cut = await Cut.TakeAsync(new RegisterClient(configuration, stores, time: _time), default);

        for (var i = 0; i < 5; i++)
        {
            Wait(minutes: 8);
            await cut.ReadAsync(after: null, limit: 1, default);
        }

        Assert.All(stores, static store => Assert.False(store.IsEnded));
        Wait(minutes: 12);
        Assert.All(stores, static store => Assert.True(store.IsEnded));
        var failure = await Assert.ThrowsAsync<CutException>(() => cut.ReadAsync(after: null, limit: 1, default));
        Assert.Equal(CutProblem.Expired, failure.Problem);
    }

    private void Wait(int minutes)
    {
        for (var i = 0; i < minutes; i++)
        {
            _time.Advance(TimeSpan.FromMinutes(1));
        }
    }

    /// <summary>An empty store, which is its own snapshot.</summary>
    private sealed class Store : IAcceptor, ISnapshotSource, IStoreSnapshot
    {
        public Store(TimeProvider time) => Snapshots = new SnapshotSet(
            _ => Task.FromResult<IStoreSnapshot>(this),
            static reason => new AcceptorUnavailableException(reason, mayHaveTakenEffect: false),
            time);

        public ISnapshotStore Snapshots { get; }

        public bool IsEnded { get; private set; }

        public Task HoldAsync(TimeSpan limit) => Task.CompletedTask;

        public Task<bool> ReleaseAsync() => Task.FromResult(true);

        public Task<CutPage> ReadAsync(RegisterKey? after, int limit) => Task.FromResult(new CutPage([], true));

        public void Dispose() => IsEnded = true;

        public Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
