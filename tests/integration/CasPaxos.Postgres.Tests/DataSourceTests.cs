using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Postgres.Tests;

/// <summary>
/// How a process makes connections and shares them, and how the application can configure them. Only this store shares
/// a pool between providers, and has <c>ConfigureDataSource</c>. The suites of failures have what holds for all stores.
/// </summary>
[Collection(SharedServer.Name)]
[Trait("Category", "Slow")]
public sealed class DataSourceTests(SharedServer shared)
{
    private static readonly RegisterKey Key = new("key");

    [Fact]
    public async Task All_who_ask_one_database_have_one_pool_together_until_the_last_lets_go()
    {
        var database = await NewClusterAsync();
        var clusters = new List<PostgresCluster>();
        foreach (var connectionsMax in (int[])[2, 4, 4, 2])
        {
            clusters.Add(await OpenAsync(database, new PostgresAcceptorOptions { ConnectionsMax = connectionsMax }));
            await ReadAsync(clusters[^1]);
        }

        await UntilAsync(database, 1);
        clusters.Take(3).ToList().ForEach(cluster => cluster.Dispose());
        clusters[0].Dispose(); // A second call has no effect.
        await ReadAsync(clusters[3]);
        await UntilAsync(database, 1);
        await PutAsync(clusters[3]);
        clusters[3].Dispose();

        await UntilAsync(database, 0);
    }

    [Fact]
    public async Task A_pool_is_shared_only_by_those_who_want_the_same_of_its_connections()
    {
        var database = await NewClusterAsync();
        static void Nothing(int slot, NpgsqlDataSourceBuilder builder)
        {
        }

        await using var first = await OpenAsync(database, new PostgresAcceptorOptions());
        await using var patient = await OpenAsync(
            database, new PostgresAcceptorOptions { StatementTimeout = TimeSpan.FromSeconds(7) });
        await using var finished = await OpenAsync(
            database, new PostgresAcceptorOptions { ConfigureDataSource = Nothing });
        await using var finishedToo = await OpenAsync(
            database, new PostgresAcceptorOptions { ConfigureDataSource = Nothing });
        foreach (var cluster in (PostgresCluster[])[first, patient, finished, finishedToo])
        {
            await ReadAsync(cluster);
        }

        await UntilAsync(database, 3);
    }

    [Fact]
    public async Task A_password_that_rotates_is_asked_for_anew_when_connections_are_lost()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        await PostgresCluster.InitializeAsync([server.ConnectionString()]);
        await server.ExecuteAsync("CREATE ROLE rotating LOGIN SUPERUSER PASSWORD 'first'");
        var password = "first";
        var slots = new ConcurrentBag<int>();
        await using var cluster = await PostgresCluster.OpenAsync(
            [server.ConnectionString(user: "rotating")],
            PatientOptions.Acceptors with
            {
                ConfigureDataSource = (slot, builder) =>
                {
                    slots.Add(slot);
                    builder.UsePasswordProvider(_ => password, (_, _) => ValueTask.FromResult(password));
                },
            });
        await PutAsync(cluster);

        await server.ExecuteAsync("ALTER ROLE rotating PASSWORD 'second'");
        password = "second";
        await server.ExecuteAsync(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rotating'");
        await PutAsync(cluster);

        Assert.All(slots, slot => Assert.Equal(0, slot));
    }

    [Fact]
    public async Task What_an_acceptor_relies_on_is_kept_whatever_the_application_sets()
    {
        var database = await NewClusterAsync();

        await using var cluster = await OpenAsync(database, new PostgresAcceptorOptions
        {
            ConfigureDataSource = (_, builder) =>
                builder.ConnectionStringBuilder.Options = "-c synchronous_commit=off -c statement_timeout=0",
        });
        var status = await cluster.StatusAsync();

        Assert.Null(Assert.Single(status).Problem); // A connection with synchronous_commit off is refused.
        await PutAsync(cluster);
    }

    [Fact]
    public async Task A_callback_that_leads_elsewhere_is_refused()
    {
        var database = await NewClusterAsync();

        var failure = await Assert.ThrowsAsync<ArgumentException>(() => OpenAsync(database, new PostgresAcceptorOptions
        {
            ConfigureDataSource = (_, builder) => builder.ConnectionStringBuilder.Database = "elsewhere",
        }));

        Assert.Contains("ConfigureDataSource", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_data_source_of_the_application_is_shared_verified_and_left_to_it()
    {
        var database = await NewClusterAsync();
        await using var source = NpgsqlDataSource.Create(database);
        await using var first = await PostgresCluster.OpenAsync([source], TestAcceptor.Patient);
        await using var second = await PostgresCluster.OpenAsync([source], TestAcceptor.Patient);
        await ReadAsync(first);
        await ReadAsync(second);
        await UntilAsync(database, 1);

        await shared.Server.ExecuteAsync(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'shared'");
        await PutAsync(first);
        first.Dispose();
        second.Dispose();
        await using var command = source.CreateCommand("SHOW statement_timeout");

        Assert.Equal("0", await command.ExecuteScalarAsync()); // The acceptor's settings do not stay.
    }

    [Fact]
    public async Task A_data_source_of_several_hosts_is_refused()
    {
        await using var several = new NpgsqlDataSourceBuilder("Host=a,b").BuildMultiHost();

        var hosts = await Assert.ThrowsAsync<ArgumentException>(() => PostgresCluster.OpenAsync([several]));

        Assert.Contains("exactly one host", hosts.Message, StringComparison.Ordinal);
    }

    /// <summary>Makes a cluster with one slot, in its own database.</summary>
    private async Task<string> NewClusterAsync()
    {
        var database = new NpgsqlConnectionStringBuilder(await shared.NewDatabaseAsync())
        {
            ApplicationName = "shared",
            Pooling = true,
        }.ConnectionString;
        await PostgresCluster.InitializeAsync([database]);
        return database;
    }

    /// <summary>Adds time for stalls. Different timeouts stay different, because they select the pool.</summary>
    private static Task<PostgresCluster> OpenAsync(string database, PostgresAcceptorOptions options) =>
        PostgresCluster.OpenAsync([database], options with
        {
            StatementTimeout = options.StatementTimeout + PatientOptions.Acceptors.StatementTimeout,
            ConnectTimeout = options.ConnectTimeout + PatientOptions.Acceptors.ConnectTimeout,
        });

    private static async Task PutAsync(PostgresCluster cluster, string key = "key")
    {
        var client = new RegisterClient(cluster.Configuration, [.. cluster.Acceptors], options: PatientOptions.Client);
        Assert.IsType<Outcome.Applied>(await client.PutAsync(new RegisterKey(key), "value"u8.ToArray()));
    }

    /// <summary>
    /// Uses exactly one connection. After a write, the slot's mark is raised in the background, which may open another.
    /// </summary>
    private static async Task ReadAsync(PostgresCluster cluster)
    {
        var read = new AcceptorCall(Key, new AcceptorRequest.Read(cluster.Configuration.Epoch));
        var replies = await Assert.Single(cluster.Acceptors).AskAsync([read], CancellationToken.None);
        Assert.IsType<AcceptorReply.Report>(Assert.Single(replies));
    }

    /// <summary>Counts the connections on the server.</summary>
    private static async Task<long> CountAsync(string database)
    {
        var settings = new NpgsqlConnectionStringBuilder(database) { ApplicationName = "counting", Pooling = false };
        await using var source = NpgsqlDataSource.Create(settings.ConnectionString);
        await using var command = source.CreateCommand(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'shared'");
        return (long)(await command.ExecuteScalarAsync())!;
    }

    /// <summary>Waits for a number of sessions. The server ends a session a moment after it was closed.</summary>
    private static Task<long> UntilAsync(string database, long expected) =>
        Eventually.ReachedAsync(() => CountAsync(database), count => count == expected);
}
