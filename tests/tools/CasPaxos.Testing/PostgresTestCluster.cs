using CasPaxos.Postgres;
using Npgsql;

namespace CasPaxos.Testing;

/// <summary>An initialised and opened cluster on this machine, with one PostgreSQL server for each slot.</summary>
public sealed class PostgresTestCluster : IAsyncDisposable
{
    private readonly IReadOnlyList<PostgresServer>? _own;

    private PostgresTestCluster(IReadOnlyList<PostgresServer>? own, string[] connectionStrings, PostgresCluster cluster)
    {
        _own = own;
        ConnectionStrings = connectionStrings;
        Cluster = cluster;
    }

    /// <summary>The servers, in the order of the slots.</summary>
    /// <exception cref="InvalidOperationException">Other tests use them too.</exception>
    public IReadOnlyList<PostgresServer> Servers =>
        _own ?? throw new InvalidOperationException($"The servers are shared. {nameof(StartAsync)} starts others.");

    /// <summary>The opened cluster, with its acceptors and its configuration.</summary>
    public PostgresCluster Cluster { get; }

    /// <summary>The connection strings of the superuser, in the order of the slots.</summary>
    public IReadOnlyList<string> ConnectionStrings { get; }

    /// <summary>Creates a cluster in new databases on the <see cref="SharedServers"/>, and opens it.</summary>
    /// <param name="slots">The number of databases, 1 to 9.</param>
    public static async Task<PostgresTestCluster> ShareAsync(int slots = 3) => await OpenAsync(
        own: null, await Task.WhenAll(Enumerable.Range(0, slots).Select(SharedServers.NewPostgresDatabaseAsync)));

    /// <summary>Starts servers for a test that breaks or configures them, and opens a cluster there.</summary>
    /// <param name="slots">The number of servers, 1 to 9.</param>
    /// <param name="acceptors">The options of the acceptors; null for long timeouts.</param>
    /// <param name="init">The options of the init, such as the quorums; null for the defaults.</param>
    /// <param name="server">The options of each server; null for the defaults.</param>
    public static async Task<PostgresTestCluster> StartAsync(
        int slots = 3,
        PostgresAcceptorOptions? acceptors = null,
        PostgresInitOptions? init = null,
        PostgresServerOptions? server = null)
    {
        var starts = Enumerable.Range(0, slots).Select(_ => PostgresServer.StartAsync(server)).ToList();
        try
        {
            var servers = await Task.WhenAll(starts);
            return await OpenAsync(servers, [.. servers.Select(one => one.ConnectionString())], acceptors, init);
        }
        catch
        {
            foreach (var start in starts.Where(start => start.IsCompletedSuccessfully))
            {
                await (await start).DisposeAsync();
            }

            throw;
        }
    }

    /// <summary>
    /// Returns a number that rises with each transaction that writes to one of the servers. Compare the results of two
    /// calls. Slots also write marks about once a second. Triggers count these writes, and the result does not include
    /// them.
    /// </summary>
    public async Task<long> CountCommitsAsync()
    {
        const string Marks = "public.marks_written";
        var commits = 0L;
        foreach (var server in Servers)
        {
            await using var source = NpgsqlDataSource.Create(server.ConnectionString());
            await using var known = source.CreateCommand($"SELECT to_regclass('{Marks}') IS NOT NULL");
            if (!(bool)(await known.ExecuteScalarAsync())!)
            {
                await using var create = source.CreateCommand(
                    $"""
                    CREATE SEQUENCE {Marks};
                    CREATE FUNCTION public.count_mark() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
                        AS 'BEGIN PERFORM nextval(''{Marks}''); RETURN NULL; END';
                    CREATE TRIGGER counts AFTER INSERT OR UPDATE ON caspaxos.opening
                        FOR EACH ROW EXECUTE FUNCTION public.count_mark();
                    CREATE TRIGGER counts AFTER INSERT OR UPDATE ON caspaxos.heard
                        FOR EACH ROW EXECUTE FUNCTION public.count_mark();
                    """);
                await create.ExecuteNonQueryAsync();
            }

            commits += (await Eventually.ReachedAsync(() => CountAsync(source), count => count.AllEnded)).Commits;
        }

        return commits;

        static async Task<(bool AllEnded, long Commits)> CountAsync(NpgsqlDataSource source)
        {
            await using var command = source.CreateCommand(
                $"""
                SELECT pg_snapshot_xmin(now.s) = pg_snapshot_xmax(now.s),
                       pg_snapshot_xmax(now.s)::text::bigint - m.last_value - m.is_called::integer
                  FROM {Marks} AS m, (SELECT pg_current_snapshot()) AS now (s)
                """);
            await using var reader = await command.ExecuteReaderAsync();
            await reader.ReadAsync();
            return (reader.GetBoolean(0), reader.GetInt64(1));
        }
    }

    /// <summary>Closes the cluster and removes its databases.</summary>
    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        foreach (var (slot, connectionString) in ConnectionStrings.Index())
        {
            if (_own is not null)
            {
                await _own[slot].DisposeAsync();
                continue;
            }

            var database = new NpgsqlConnectionStringBuilder(connectionString).Database;
            await (await SharedServers.PostgresAsync(slot)).ExecuteAsync($"DROP DATABASE IF EXISTS {database} (FORCE)");
        }
    }

    private static async Task<PostgresTestCluster> OpenAsync(
        PostgresServer[]? own,
        string[] connectionStrings,
        PostgresAcceptorOptions? acceptors = null,
        PostgresInitOptions? init = null)
    {
        await PostgresCluster.InitializeAsync(connectionStrings, init);
        var cluster = await PostgresCluster.OpenAsync(connectionStrings, acceptors ?? PatientOptions.Acceptors);
        return new PostgresTestCluster(own, connectionStrings, cluster);
    }
}
