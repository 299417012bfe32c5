using CasPaxos.Testing;

namespace CasPaxos.EndToEnd.Tests;

/// <summary>Three servers for all tests that do no permanent harm to them.</summary>
public sealed class ClusterFixture : IAsyncLifetime
{
    private PostgresTestCluster? _cluster;

    public PostgresTestCluster Cluster
    {
        get
        {
            Skip.For(PostgresBinaries.SkipReason);
            return _cluster!;
        }
    }

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _cluster = await PostgresTestCluster.StartAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }
}
