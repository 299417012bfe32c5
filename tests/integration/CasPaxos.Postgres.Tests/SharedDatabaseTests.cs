using CasPaxos.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Testing;
using Npgsql;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>A replica shares its database, logins and pools with an application, and leaves them as they are.</summary>
[Collection(SharedServer.Name)]
public sealed class SharedDatabaseTests(SharedServer shared)
{
    private const string Session = """
        SELECT string_agg(name || '=' || setting || ' from ' || source, ', ' ORDER BY name)
               || (SELECT count(*) FROM pg_prepared_statements) || pg_backend_pid()
          FROM pg_settings WHERE source <> 'default'
        """;

    [Fact]
    public async Task An_init_changes_no_right_of_the_database()
    {
        const string Rights = "SELECT coalesce(datacl::text, '') FROM pg_database WHERE datname = current_database()";
        var database = await shared.NewDatabaseAsync();
        var web = await shared.Server.CreateLoginAsync("web", NameOf(database));
        var before = await ExecuteAsync(database, Rights);

        await PostgresCluster.InitializeAsync([database]);

        await ExecuteAsync(web, "CREATE TEMPORARY TABLE recent ()");
        Assert.Equal(before, await ExecuteAsync(database, Rights));
    }

    [Fact]
    public async Task A_database_that_is_closed_to_the_public_opens_only_to_our_roles()
    {
        var database = await shared.NewDatabaseAsync();
        await ExecuteAsync(database, $"REVOKE ALL ON DATABASE {NameOf(database)} FROM PUBLIC");
        await using var owner = await CreateAsync(database);

        var member = await shared.NewLoginAsync(owner, "insider", "caspaxos_acceptor");
        var stranger = await shared.NewLoginAsync(owner, "outsider");

        Assert.Equal(1, await ExecuteAsync(member, "SELECT 1"));
        await Assert.ThrowsAsync<PostgresException>(() => ExecuteAsync(stranger, "SELECT 1"));
    }

    [Fact]
    public async Task After_the_scripts_the_login_of_a_silo_can_initialise_and_that_of_a_client_cannot()
    {
        var database = await shared.NewDatabaseAsync();
        await ExecuteAsync(database, SqlScripts.Everything());
        var client = await shared.Server.CreateLoginAsync("early", NameOf(database), "IN ROLE caspaxos_acceptor");
        var silo = await shared.Server.CreateLoginAsync(
            "founder", NameOf(database), "IN ROLE caspaxos_acceptor, caspaxos_eraser");

        var refusal = await Assert.ThrowsAsync<PostgresClusterException>(
            () => PostgresCluster.InitializeAsync([client]));
        await using var acceptor = await CreateAsync(silo);
        var second = await Assert.ThrowsAsync<PostgresException>(() => ExecuteAsync(
            silo, "SELECT caspaxos.create_identity(6, true, gen_random_uuid(), gen_random_uuid(), 0, false, NULL)"));

        AssertEqual(new AcceptorReply.Accepted(B(1)), await acceptor.AcceptAsync("a", B(1), "v"));
        Assert.Contains("GRANT caspaxos_acceptor, caspaxos_eraser", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("not empty", second.MessageText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_owner_can_initialise_after_the_scripts_of_an_earlier_release()
    {
        var database = await shared.NewDatabaseAsync();
        await ExecuteAsync(database, SqlScripts.Everything());
        await ExecuteAsync(database, "DROP FUNCTION IF EXISTS caspaxos.create_identity, caspaxos.complete_identity");

        await using var acceptor = await CreateAsync(database);

        AssertEqual(new AcceptorReply.Accepted(B(1)), await acceptor.AcceptAsync("a", B(1), "v"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_snapshot_outlasts_the_transaction_timeout_of_the_database(bool byDataSource)
    {
        await using var owner = await shared.NewAcceptorAsync();
        var database = owner.ConnectionString;
        Assert.SkipWhen(
            await ExecuteAsync(database, "SELECT current_setting('transaction_timeout', true)") is DBNull,
            "This PostgreSQL has no transaction_timeout, which came with version 17.");
        await owner.AcceptAsync("a", B(1), "v");
        await owner.ExecuteAsync($"ALTER DATABASE {NameOf(database)} SET transaction_timeout = '2s'");
        await using var source = NpgsqlDataSource.Create(database);
        await using var cluster = await (byDataSource
            ? PostgresCluster.OpenAsync([source], Patient)
            : PostgresCluster.OpenAsync([$"{database};Application Name=backup"], Patient));
        var snapshots = ((ISnapshotSource)cluster.Acceptors[0]).Snapshots!;

        var snapshot = await snapshots.OpenAsync(epoch: 1, default);
        await snapshots.HoldAsync(snapshot, TimeSpan.FromMinutes(1), default);
        await snapshots.ReleaseAsync(snapshot, default);
        await Task.Delay(TimeSpan.FromSeconds(2.5));

        Assert.Single((await snapshots.ReadAsync(snapshot, after: null, limit: 10, default)).Rows);
    }

    [Theory]
    [InlineData("fsync", true)]
    [InlineData("full_page_writes", false)]
    public async Task A_running_replica_stops_after_a_reload_with_an_unsafe_setting(string setting, bool isChecked)
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        await using var acceptor = await CreateAsync(server.ConnectionString());
        Assert.Null((await acceptor.Acceptor.StatusAsync(default)).Problem);
        var counter = 0;

        await server.ExecuteAsync($"ALTER SYSTEM SET {setting} = off");
        await server.ReloadAsync();
        var problem = await Eventually.ReachedAsync(
            async () => isChecked ? (await acceptor.Acceptor.StatusAsync(default)).Problem : await TryWriteAsync(),
            found => found?.Contains($"set {setting} = on", StringComparison.Ordinal) == true);
        var refusal = await TryWriteAsync();
        await server.ExecuteAsync($"ALTER SYSTEM RESET {setting}");
        await server.ReloadAsync();

        Assert.Equal(problem, refusal);
        Assert.Null(await TryWriteAsync());

        async Task<string?> TryWriteAsync() => (await Record.ExceptionAsync(
            () => acceptor.AcceptAsync("a", B(++counter), "v")))?.Message;
    }

    private static string NameOf(string database) => new NpgsqlConnectionStringBuilder(database).Database!;

    private static async Task<object?> ExecuteAsync(string database, string sql)
    {
        await using var source = NpgsqlDataSource.Create(database);
        return await ExecuteAsync(source, sql);
    }

    private static async Task<object?> ExecuteAsync(NpgsqlDataSource source, string sql)
    {
        await using var command = source.CreateCommand(sql);
        return await command.ExecuteScalarAsync();
    }
}
