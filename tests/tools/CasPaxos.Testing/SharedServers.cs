using System.Collections.Concurrent;

namespace CasPaxos.Testing;

/// <summary>
/// The database servers that all tests of a process share. Each starts when it is first needed, and ends with the
/// process. A test takes databases of its own there, and neither stops a server nor changes its settings.
/// </summary>
public static class SharedServers
{
    private const string Crowded = "--max-connections=1000";

    private static readonly PostgresServerOptions Roomy = new()
    {
        InMemory = true,
        Settings = new Dictionary<string, string> { ["max_connections"] = "400" },
    };

    private static readonly ConcurrentDictionary<int, Lazy<Task<PostgresServer>>> Postgres = [];
    private static readonly ConcurrentDictionary<int, Lazy<Task<MariaDbServer>>> MariaDb = [];
    private static readonly Lazy<Task<MariaDbServer>> MySql = new(static () => MariaDbServer.StartMySqlAsync(Crowded));

    /// <param name="index">Chooses among several servers, because the replicas of a cluster need one each.</param>
    public static Task<PostgresServer> PostgresAsync(int index = 0) =>
        Postgres.GetOrAdd(index, static _ => new(static () => PostgresServer.StartAsync(Roomy))).Value;

    /// <inheritdoc cref="PostgresAsync"/>
    public static Task<MariaDbServer> MariaDbAsync(int index = 0) =>
        MariaDb.GetOrAdd(index, static _ => new(static () => MariaDbServer.StartAsync(Crowded))).Value;

    public static Task<MariaDbServer> MySqlAsync() => MySql.Value;

    /// <summary>Returns a name for a database or a login that no other test has.</summary>
    public static string NewName() => $"t{Guid.NewGuid():n}"[..17];

    /// <summary>Creates an empty PostgreSQL database, and returns the superuser's connection string.</summary>
    /// <param name="index">The server, as in <see cref="PostgresAsync"/>.</param>
    public static async Task<string> NewPostgresDatabaseAsync(int index = 0) =>
        await (await PostgresAsync(index)).CreateDatabaseAsync(NewName());
}
