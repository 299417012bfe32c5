using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Tests;

/// <summary>Three database servers, some with the tables of a grain storage, and three silos that use them.</summary>
/// <param name="storages">The servers that have these tables.</param>
public abstract class StorageSlotServers(params int[] storages) : IAsyncLifetime
{
    private TestCluster? _cluster;

    /// <summary>The servers, one for each slot. Empty if PostgreSQL is missing.</summary>
    protected PostgresServer[] Servers { get; private set; } = [];

    /// <summary>The silos.</summary>
    protected TestCluster Cluster => _cluster!;

    /// <inheritdoc/>
    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is not null)
        {
            return;
        }

        Servers = await Task.WhenAll(Enumerable.Range(0, 3).Select(
            _ => PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true })));
        foreach (var storage in storages)
        {
            await StorageServer.RunAsync(Servers[storage].ConnectionString(), StorageServer.Script());
        }

        _cluster = await StorageSlotHost.DeployAsync(3, Configure, isPatient: false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }

        foreach (var server in Servers)
        {
            await server.DisposeAsync();
        }
    }

    /// <summary>Configures a silo.</summary>
    protected abstract void Configure(ISiloBuilder silo, int number);
}
