using CasPaxos.Testing;
using StackExchange.Redis;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The providers that an application has before it moves in.</summary>
internal enum SourceKind
{
    AdoNet,
    Redis,
}

/// <summary>The server with the membership, the states and the reminders of the application.</summary>
/// <param name="Setting">Tells a silo where the server is.</param>
/// <param name="DropDataAsync">Removes the states and the reminders, and keeps the membership.</param>
/// <param name="Process">Stops the server.</param>
internal sealed record OldServer(string Setting, Func<Task> DropDataAsync, IAsyncDisposable Process)
{
    /// <summary>Orleans' packages contain no scripts. The first one creates the table that the others add to.</summary>
    private static readonly string[] Scripts =
        ["bench/orleans/reminders.sql", "sql/orleans-storage/postgresql.sql", "sql/orleans/clustering.sql"];

    public static Task<OldServer> StartAsync(SourceKind kind, TemporaryFolder folder) =>
        kind == SourceKind.AdoNet ? StartPostgresAsync() : StartRedisAsync(folder);

    private static async Task<OldServer> StartPostgresAsync()
    {
        var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        foreach (var script in Scripts)
        {
            await server.ExecuteAsync(await File.ReadAllTextAsync(Checkout.PathOf(script)));
        }

        return new(
            $"--Postgres={server.ConnectionString()};Maximum Pool Size=6;Timeout=60",
            () => server.ExecuteAsync("DROP TABLE OrleansStorage, OrleansRemindersTable CASCADE"),
            server);
    }

    private static async Task<OldServer> StartRedisAsync(TemporaryFolder folder)
    {
        var port = FreePorts.Next();
        var server = new LoggedProcess(
            folder.PathOf("redis.log"),
            ["redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", folder.PathOf()]);
        server.Start();
        await Eventually.HoldsAsync(() => Task.FromResult(server.Id is null
            ? throw new InvalidOperationException($"Redis (apt-get install redis-server) has ended: {server.ReadLog()}")
            : server.ReadLog().Contains("Ready to accept", StringComparison.Ordinal)));
        return new($"--Redis=127.0.0.1:{port}", DropAsync, server);

        async Task DropAsync()
        {
            await using var redis = await ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{port},allowAdmin=true");
            await redis.GetServers()[0].FlushDatabaseAsync(1);
        }
    }
}
