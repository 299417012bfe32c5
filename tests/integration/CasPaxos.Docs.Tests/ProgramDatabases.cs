using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Docs.Tests;

/// <summary>Three PostgreSQL servers that programs share. They start when the first program needs them.</summary>
public sealed class ProgramDatabases : IAsyncLifetime
{
    private readonly List<PostgresServer> _servers = [];
    private int _created;

    /// <summary>Creates the tables of Orleans' ADO.NET grain storage.</summary>
    public static async Task AddOrleansTablesAsync(string database)
    {
        await using var source = NpgsqlDataSource.Create(database);
        await using var script = source.CreateCommand(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));
        await script.ExecuteNonQueryAsync();
    }

    /// <summary>Creates an empty database on each server. Skips the test if PostgreSQL is missing.</summary>
    public async Task<string[]> CreateAsync()
    {
        Skip.For(PostgresBinaries.SkipReason);
        while (_servers.Count < 3)
        {
            _servers.Add(await PostgresServer.StartAsync(new() { InMemory = true }));
        }

        var name = $"app{++_created}";
        return await Task.WhenAll(_servers.Select(server => server.CreateDatabaseAsync(name)));
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
}
