using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Npgsql;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>For every kind of connection to a server: it works, or the error names the obstacle.</summary>
[Collection(SharedServer.Name)]
public sealed class ConnectionTests(SharedServer shared)
{
    /// <summary>
    /// Possible defaults of a role. Each of them changes the meaning of a statement, or how long it may take.
    /// </summary>
    private static readonly string[] Defaults =
    [
        "standard_conforming_strings = off", "backslash_quote = off", "search_path = elsewhere",
        "bytea_output = escape", "DateStyle = 'SQL, DMY'", "IntervalStyle = sql_standard",
        "TimeZone = 'Asia/Kathmandu'",
        "lock_timeout = '1ms'",
        "statement_timeout = '1ms'", "idle_in_transaction_session_timeout = '1ms'", "idle_session_timeout = '1ms'",
        "default_transaction_isolation = serializable",
        "default_transaction_deferrable = on", "synchronous_commit = off", "client_encoding = LATIN1",
        "row_security = off", "array_nulls = off", "transform_null_equals = on", "extra_float_digits = -15",
        "check_function_bodies = off", "quote_all_identifiers = on", "plan_cache_mode = force_custom_plan",
        "plpgsql.variable_conflict = use_variable", "client_min_messages = error", "enable_seqscan = off",
    ];

    [Fact]
    public async Task Init_registers_and_listings_work_whatever_a_role_has_as_defaults()
    {
        var database = await shared.NewDatabaseAsync();
        var name = new NpgsqlConnectionStringBuilder(database).Database!;
        var login = await shared.Server.CreateLoginAsync("peculiar", name, "SUPERUSER");
        foreach (var setting in Defaults)
        {
            await shared.Server.ExecuteAsync($"ALTER ROLE peculiar SET {setting}");
        }

        await using var acceptor = await TestAcceptor.CreateAsync(login + ";Search Path=elsewhere");
        foreach (var key in new[] { "a\\x", "b'", "c" })
        {
            await acceptor.AcceptAsync(key, B(1), Tombstone);
        }

        await Task.Delay(50); // Longer than the role allows a session to be idle.
        var page = await acceptor.Acceptor.ScanAsync(new ScanRequest(1, "a\\", null, 10), default);
        var whole = await acceptor.Acceptor.ScanAsync(new ScanRequest(1, "", null, 10) { WithValues = true }, default);
        var erased = await acceptor.EraseAsync("c", B(1), version: 1);

        Assert.Equal("a\\x", Assert.Single(page.Rows).Key.Text);
        Assert.Equal(3, whole.Rows.Count);
        AssertEqual(new AcceptorReply.Erased(), erased);
        Assert.Null((await acceptor.Acceptor.StatusAsync(default)).Problem);
    }

    [Fact]
    public async Task A_socket_folder_is_as_good_as_an_address()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var folder = Directory.CreateTempSubdirectory("caspaxos-socket-");
        try
        {
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(folder.FullName, (UnixFileMode)0b111_111_111);
            }

            await using var server = await PostgresServer.StartAsync(new PostgresServerOptions
            {
                InMemory = true,
                Settings = new Dictionary<string, string> { ["unix_socket_directories"] = folder.FullName },
            });
            var local = new NpgsqlConnectionStringBuilder(server.ConnectionString()) { Host = folder.FullName };

            await using var acceptor = await TestAcceptor.CreateAsync(local.ConnectionString);

            AssertEqual(new AcceptorReply.Accepted(B(1)), await acceptor.AcceptAsync("a", B(1), "v"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("primary")]
    [InlineData("prefer-standby")]
    public async Task A_choice_among_servers_is_refused_before_anything_is_sent(string attributes)
    {
        var database = $"{await shared.NewDatabaseAsync()};Target Session Attributes={attributes}";

        var init = await Assert.ThrowsAsync<ArgumentException>(() => PostgresCluster.InitializeAsync([database]));
        var open = await Assert.ThrowsAsync<ArgumentException>(() => PostgresCluster.OpenAsync([database]));

        Assert.Contains("remove the setting", init.Message, StringComparison.Ordinal);
        Assert.Contains("remove the setting", open.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_init_without_the_right_to_make_roles_says_who_can_and_goes_on_once_they_are_there()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        var login = await server.CreateLoginAsync("modest", "slot");
        await server.ExecuteAsync("CREATE DATABASE slot OWNER modest");

        var failure = await Assert.ThrowsAsync<PostgresClusterException>(
            () => PostgresCluster.InitializeAsync([login]));
        await server.ExecuteAsync("CREATE ROLE caspaxos_acceptor; CREATE ROLE caspaxos_eraser");
        await PostgresCluster.InitializeAsync([login]);

        Assert.Contains("Whoever has CREATEROLE on this server", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_that_does_not_tell_its_identity_is_refused_with_the_grant_that_is_missing()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        var login = await server.CreateLoginAsync("managed", "slot", "CREATEROLE");
        await server.ExecuteAsync("CREATE DATABASE slot OWNER managed");
        await server.ExecuteAsync("REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC", "slot");

        var failure = await Assert.ThrowsAsync<PostgresClusterException>(
            () => PostgresCluster.InitializeAsync([login]));
        await server.ExecuteAsync("GRANT EXECUTE ON FUNCTION pg_control_system() TO managed", "slot");
        await PostgresCluster.InitializeAsync([login]);

        Assert.Contains("GRANT EXECUTE ON FUNCTION pg_control_system()", failure.Message, StringComparison.Ordinal);
    }
}
