namespace CasPaxos.Parity.Tests;

/// <summary>Silos for all tests that stop nothing. They start when the first test needs them.</summary>
public abstract class SharedCluster(Func<Task<IProviders>> providers, int silos = Cluster.BackOffice + 1)
    : IAsyncLifetime
{
    private readonly Lazy<Task<Cluster>> _cluster =
        new(() => Task.Run(async () => await Cluster.StartAsync(await providers(), silos)));

    public virtual Task<Cluster> GetAsync() => _cluster.Value;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_cluster is { IsValueCreated: true, Value.IsCompletedSuccessfully: true })
        {
            await using var cluster = await _cluster.Value;
            await CheckAtEndAsync(cluster);
        }
    }

    protected virtual Task CheckAtEndAsync(Cluster cluster) => Task.CompletedTask;
}

public sealed class Nodes() : SharedCluster(() => Task.FromResult<IProviders>(new NodeProviders(3)))
{
    /// <summary>So the keys of every test count, also those of a provider that is added later.</summary>
    protected override Task CheckAtEndAsync(Cluster cluster) => StoredKeys.RequireKnownAsync(cluster);
}

public sealed class TextJsonNodes()
    : SharedCluster(() => Task.FromResult<IProviders>(new NodeProviders(3, Hosts.TextJson)));

public sealed class BinaryNodes()
    : SharedCluster(() => Task.FromResult<IProviders>(new NodeProviders(3, Hosts.Binary)));

public sealed class Databases() : SharedCluster(DatabaseProviders.StartAsync);

public sealed class AdoNet() : SharedCluster(AdoNetProviders.StartAsync);

[CollectionDefinition(nameof(Nodes))]
public sealed class NodesCollection : ICollectionFixture<Nodes>;

/// <summary>The clusters with other serializers run alone, so that this process has few silos at a time.</summary>
[CollectionDefinition(nameof(TextJsonNodes), DisableParallelization = true)]
public sealed class TextJsonNodesCollection : ICollectionFixture<TextJsonNodes>;

[CollectionDefinition(nameof(BinaryNodes), DisableParallelization = true)]
public sealed class BinaryNodesCollection : ICollectionFixture<BinaryNodes>;

/// <summary>Runs alone, because seven silos in this process would starve those of the other tests.</summary>
[CollectionDefinition(nameof(Teams), DisableParallelization = true)]
public sealed class TeamsCollection : ICollectionFixture<Teams>;

/// <summary>Runs alone too, because it has three servers beside its silos.</summary>
[CollectionDefinition(nameof(Databases), DisableParallelization = true)]
public sealed class DatabasesCollection : ICollectionFixture<Databases>;

[CollectionDefinition(nameof(AdoNet))]
public sealed class AdoNetCollection : ICollectionFixture<AdoNet>;
