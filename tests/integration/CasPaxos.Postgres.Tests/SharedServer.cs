using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Postgres.Tests;

/// <summary>The shared server, for tests that run in turn because their logins have fixed names.</summary>
public sealed class SharedServer : IAsyncLifetime
{
    public const string Name = "shared server";

    private PostgresServer? _server;

    public PostgresServer Server => _server ?? throw new InvalidOperationException("Call Skip first.");

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _server = await SharedServers.PostgresAsync();
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Makes an empty database.</summary>
    public async Task<string> NewDatabaseAsync()
    {
        Skip.For(PostgresBinaries.SkipReason);
        return await Server.CreateDatabaseAsync(SharedServers.NewName());
    }

    /// <summary>
    /// Makes a login that is a member of these roles. Returns its connection string for an acceptor's database.
    /// </summary>
    internal Task<string> NewLoginAsync(TestAcceptor acceptor, string user, params string[] roles) =>
        Server.CreateLoginAsync(
            user,
            new NpgsqlConnectionStringBuilder(acceptor.ConnectionString).Database!,
            roles.Length == 0 ? "" : $"IN ROLE {string.Join(", ", roles)}");

    /// <summary>Makes a database with a cluster of one slot, and opens the cluster.</summary>
    internal async Task<TestAcceptor> NewAcceptorAsync()
    {
        return await TestAcceptor.CreateAsync(await NewDatabaseAsync());
    }
}

[CollectionDefinition(SharedServer.Name)]
public sealed class SharedServerCollection : ICollectionFixture<SharedServer>;
