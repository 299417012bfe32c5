using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>
/// Three PostgreSQL servers with a cluster, for all tests of the collection. These tests run one after the other.
/// </summary>
public sealed class PostgresFixture : IAsyncLifetime
{
    /// <summary>The name of the collection.</summary>
    internal const string Collection = "client";

    private PostgresTestCluster? _cluster;

    /// <summary>The servers.</summary>
    public PostgresTestCluster Cluster => _cluster!;

    /// <summary>The options for direct access to the databases.</summary>
    internal IReadOnlyList<string> Direct =>
        [.. Cluster.ConnectionStrings.SelectMany(connectionString => new[] { "--direct", connectionString })];

    /// <summary>Runs a command directly on the databases.</summary>
    internal Task<CliResult> RunAsync(params string[] arguments) =>
        Cli.RunAsync([.. arguments[..1], .. Direct, .. arguments[1..]]);

    /// <inheritdoc/>
    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _cluster = await PostgresTestCluster.StartAsync(server: new() { InMemory = true });
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }
}

/// <summary>The tests that share the servers.</summary>
[CollectionDefinition(PostgresFixture.Collection)]
public sealed class PostgresCollection : ICollectionFixture<PostgresFixture>;
