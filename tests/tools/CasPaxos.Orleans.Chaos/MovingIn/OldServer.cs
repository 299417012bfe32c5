using CasPaxos.Orleans.Testing;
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
/// <param name="DropDataAsync">Removes the states and the reminders, and keeps the membership.</param>
internal sealed record OldServer(Func<Task> DropDataAsync, Func<Task> KillAsync)
{
    /// <summary>Starts the server, and tells the silos where it is.</summary>
    public static async Task<OldServer> StartAsync(SourceKind kind, SiloProcessCluster cluster)
    {
        if (kind == SourceKind.Redis)
        {
            return await StartRedisAsync(cluster);
        }

        var server = await cluster.AddOrleansDatabaseAsync(new() { InMemory = true });
        cluster.Set("Postgres", $"{server.ConnectionString()};Maximum Pool Size=6;Timeout=60");
        return new(
            () => server.ExecuteAsync("DROP TABLE OrleansStorage, OrleansRemindersTable CASCADE"), server.KillAsync);
    }

    private static async Task<OldServer> StartRedisAsync(SiloProcessCluster cluster)
    {
        var (scope, port) = (cluster.Scope, cluster.Scope.NextPort());
        var server = scope.AddServer(new LoggedProcess(
            scope.PathOf("redis.log"),
            ["redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", scope.PathOf()]));
        server.Start();
        await Eventually.HoldsAsync(() => Task.FromResult(server.Id is null
            ? throw new InvalidOperationException($"Redis (apt-get install redis-server) has ended: {server.ReadLog()}")
            : server.ReadLog().Contains("Ready to accept", StringComparison.Ordinal)));
        cluster.Set("Redis", $"127.0.0.1:{port}");
        return new(DropAsync, server.KillAsync);

        async Task DropAsync()
        {
            await using var redis = await ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{port},allowAdmin=true");
            await redis.GetServers()[0].FlushDatabaseAsync(1);
        }
    }
}
