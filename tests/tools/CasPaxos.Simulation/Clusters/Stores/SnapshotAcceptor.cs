using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Carries the requests of a cut to the shipped <see cref="SnapshotSet"/> on a server.</summary>
internal class SnapshotAcceptor(SlotSeat seat, StoreEngine engine)
    : ModelAcceptor(seat), IAcceptor, ISnapshotSource, ISnapshotStore
{
    public StoreEngine Engine => engine;

    public ISnapshotStore Snapshots => this;

    async Task<ScanPage> IAcceptor.ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        var page = await UseAsync("Scan", writes: false, () => engine.Scan(request), cancellationToken);
        await DawdleAsync(0.3);
        return page;
    }

    public Task<Guid> OpenAsync(long epoch, CancellationToken cancellationToken) =>
        RunAsync($"{StoreEngine.OfSnapshot}open", set => set.OpenAsync(epoch, default), cancellationToken);

    /// <summary>It needs the writer, so it waits for the hold of another coordinator.</summary>
    public async Task HoldAsync(Guid snapshot, TimeSpan limit, CancellationToken cancellationToken)
    {
        await DawdleAsync(0.4);
        _ = RepeatAsync();
        await SendAsync();

        Task SendAsync() =>
            RunAsync("Hold", set => WithResultAsync(set.HoldAsync(snapshot, limit, default)), cancellationToken);

        async Task RepeatAsync()
        {
            if (await DawdleAsync(1))
            {
                await SendAsync().ConfigureAwait(Surroundings.AnyOutcome);
            }
        }
    }

    public Task<bool> ReleaseAsync(Guid snapshot, CancellationToken cancellationToken) =>
        RunAsync($"{StoreEngine.OfSnapshot}release", set => set.ReleaseAsync(snapshot, default), cancellationToken);

    public Task<CutPage> ReadAsync(Guid snapshot, RegisterKey? after, int limit, CancellationToken cancellationToken) =>
        RunAsync(
            $"{StoreEngine.OfSnapshot}read", set => set.ReadAsync(snapshot, after, limit, default), cancellationToken);

    public Task DropAsync(Guid snapshot, CancellationToken cancellationToken) => RunAsync(
        $"{StoreEngine.OfSnapshot}drop", set => WithResultAsync(set.DropAsync(snapshot, default)), cancellationToken);

    /// <summary>Sometimes lets a message wait for up to so many seconds, so that writes overtake it.</summary>
    /// <returns>True if it has.</returns>
    public async Task<bool> DawdleAsync(double secondsMax)
    {
        var (cluster, random) = (Seat.Cluster, Seat.Cluster.Random);
        var dawdles = !cluster.IsCalm && random.Chance(engine.LateShare);
        await (dawdles ? cluster.World.SleepAsync(secondsMax * random.NextDouble()) : Task.CompletedTask);
        return dawdles;
    }

    /// <summary>A server has no scheduler. The shipped code on it awaits only what has already ended.</summary>
    public static T ResultOf<T>(Task<T> ended) => ended.IsCompleted
        ? ended.GetAwaiter().GetResult()
        : throw new InvalidOperationException("A request to a modelled server must end at once.");

    private static async Task<bool> WithResultAsync(Task work)
    {
        await work;
        return true;
    }

    private Task<T> RunAsync<T>(string what, Func<SnapshotSet, Task<T>> use, CancellationToken cancellationToken) =>
        UseAsync(what, writes: false, () => ResultOf(use(engine.Snapshots)), cancellationToken);
}
