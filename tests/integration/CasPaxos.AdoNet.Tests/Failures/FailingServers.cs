using CasPaxos.Testing;
using CasPaxos.Testing.Databases;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>Two servers of one product, which the tests of a class use in turn.</summary>
public abstract class FailingServers(DatabaseProduct product) : IAsyncLifetime
{
    private readonly Dictionary<int, Task<DatabaseAdmin>> _servers = [];

    /// <summary>The beginning of each connection string, if it is not for the usual driver.</summary>
    public virtual string? Driver => null;

    private TestScope Scope { get; } = new();

    /// <summary>Returns a server, and starts it when it is first needed.</summary>
    public async Task<DatabaseAdmin> GetAsync(int index)
    {
        Skip.For(DatabaseAdmin.SkipReasonOf(product));
        var admin = await (_servers[index] = _servers.GetValueOrDefault(index) ?? StartAsync());
        if (!admin.Server.IsRunning)
        {
            await admin.Server.RestartAsync();
        }

        return admin;

        async Task<DatabaseAdmin> StartAsync() => Scope.AddServer(await DatabaseAdmin.StartAsync(product));
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Scope.DisposeAsync();
    }
}

public sealed class PostgresServers() : FailingServers(DatabaseProduct.Postgres);

public sealed class MariaDbServers() : FailingServers(DatabaseProduct.MariaDb);

public sealed class MySqlServers84() : FailingServers(DatabaseProduct.MySql);

public sealed class MariaDbServersWithOldestDriver() : FailingServers(DatabaseProduct.MariaDb)
{
    public override string Driver => OldestDrivers.MySqlConnector;
}

public sealed class MySqlServersWithTheirOwnDriver() : FailingServers(DatabaseProduct.MySql)
{
    public override string Driver => "Invariant=MySql.Data.MySqlClient";
}
