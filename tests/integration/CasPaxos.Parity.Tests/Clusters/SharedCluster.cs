namespace CasPaxos.Parity.Tests;

/// <summary>Four silos for all tests that stop nothing. They start when the first test needs them.</summary>
public abstract class SharedCluster(Func<Task<IProviders>> providers) : IAsyncLifetime
{
    private readonly Lazy<Task<Cluster>> _cluster =
        new(() => Task.Run(async () => await Cluster.StartAsync(await providers(), Cluster.BackOffice + 1)));

    public Task<Cluster> GetAsync() => _cluster.Value;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_cluster is { IsValueCreated: true, Value.IsCompletedSuccessfully: true })
        {
            await (await _cluster.Value).DisposeAsync();
        }
    }
}

public sealed class Nodes() : SharedCluster(() => Task.FromResult<IProviders>(new NodeProviders(3)));

public sealed class AdoNet() : SharedCluster(AdoNetProviders.StartAsync);

[CollectionDefinition(nameof(Nodes))]
public sealed class NodesCollection : ICollectionFixture<Nodes>;

[CollectionDefinition(nameof(AdoNet))]
public sealed class AdoNetCollection : ICollectionFixture<AdoNet>;
