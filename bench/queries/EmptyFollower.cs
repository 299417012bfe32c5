using CasPaxos.Following;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Following;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Bench;

/// <summary>Reads every changed state, and drops it. That shows the cost of following without that of a view.</summary>
internal sealed class EmptyFollower : IFollowerTarget
{
    private TargetHead? _head;

    public FollowerLoop Loop { get; } = new(TimeProvider.System);

    public IReadOnlyList<string> Prefixes { get; } = ["grains/"];

    public async Task RunAsync(IServiceProvider silo, Task until)
    {
        var cluster = silo.GetRequiredService<RegisterHost>().Registers.Follow();
        var definition = new TargetDefinition(cluster.Configuration.ClusterId, "", 1, "");

        // It begins at the present, because it would only drop all stored states too.
        var (configuration, positions) = (cluster.Configuration, JournalPositions.None.ValidIn(cluster.Configuration));
        foreach (var slot in configuration.All.ToList())
        {
            var page = await cluster.FindStore(configuration, slot).ReadChangesAsync(null, CancellationToken.None);
            positions = positions.With(configuration.Incarnations[slot], page!.Next);
        }

        _head = new(definition, 1, 1, positions);
        var follower = new Follower(cluster, this, new(cluster, this, definition, TimeSpan.Zero));
        while (!until.IsCompleted)
        {
            await Loop.RunOnceAsync(follower, cluster, CancellationToken.None);
        }
    }

    public bool Covers(RegisterKey key) => key.Text.StartsWith(Prefixes[0], StringComparison.Ordinal);

    public Task<TargetHead?> ReadHeadAsync(CancellationToken stop) => Task.FromResult(_head);

    public Task<IReadOnlyDictionary<RegisterKey, LedgerEntry>> ReadLedgerAsync(
        IReadOnlyList<RegisterKey> keys, CancellationToken stop) =>
        Task.FromResult<IReadOnlyDictionary<RegisterKey, LedgerEntry>>(new Dictionary<RegisterKey, LedgerEntry>());

    public Task<IReadOnlyList<RegisterKey>> ListLedgerAsync(
        RegisterKey? after, int limit, bool onlyFailed, CancellationToken stop) =>
        Task.FromResult<IReadOnlyList<RegisterKey>>([]);

    public Task<long?> TryCommitAsync(
        long? stamp, TargetHead head, IReadOnlyList<KeyChange> changes, CancellationToken stop)
    {
        _head = head;
        return Task.FromResult<long?>(0);
    }
}
