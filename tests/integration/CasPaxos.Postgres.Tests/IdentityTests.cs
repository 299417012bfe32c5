using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Npgsql;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>
/// A database gets no requests if it is not the expected acceptor, or no longer (rule 5; traps T-A12, T-M4).
/// </summary>
[Collection(SharedServer.Name)]
public sealed class IdentityTests(SharedServer shared)
{
    [Theory]
    [InlineData("DROP SCHEMA caspaxos CASCADE")]
    [InlineData("TRUNCATE caspaxos.identity")]
    [InlineData("DELETE FROM caspaxos.identity")]
    [InlineData("DROP TABLE caspaxos.register")]
    [InlineData("DROP TABLE caspaxos.identity")]
    [InlineData("UPDATE caspaxos.identity SET incarnation = gen_random_uuid()")]
    [InlineData("CREATE TABLE caspaxos.r (LIKE caspaxos.register INCLUDING ALL); DROP TABLE caspaxos.register; "
        + "ALTER TABLE caspaxos.r RENAME TO register")]
    [InlineData("CREATE TABLE caspaxos.i (LIKE caspaxos.identity INCLUDING ALL); INSERT INTO caspaxos.i "
        + "SELECT * FROM caspaxos.identity; DROP TABLE caspaxos.identity; ALTER TABLE caspaxos.i RENAME TO identity")]
    public async Task An_acceptor_whose_tables_were_wiped_or_swapped_while_it_runs_refuses(string damage)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(5), "v");

        await acceptor.ExecuteAsync(damage);

        foreach (var call in new[] { PrepareCall("a", B(1)), ReadCall("a"), EraseCall("a", B(5)) })
        {
            var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.AskAsync(call));
            Assert.False(failure.MayHaveTakenEffect);
            Assert.Contains("lost promises", failure.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("TRUNCATE caspaxos.register")]
    [InlineData("DELETE FROM caspaxos.register")]
    public async Task Rows_alone_cannot_be_emptied_by_accident(string damage)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(5), "v");

        var refusal = await Assert.ThrowsAsync<PostgresException>(() => acceptor.ExecuteAsync(damage));

        Assert.Equal("CP003", refusal.SqlState);
        AssertEqual(new AcceptorReply.Report(B(5), Bytes("v")), await acceptor.ReadAsync("a"));
    }

    [Fact]
    public async Task A_database_restored_with_pg_restore_into_another_server_refuses_and_names_the_server()
    {
        await using var original = await shared.NewAcceptorAsync();
        await original.AcceptAsync("a", B(5), "v");
        await using var other = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        await DumpAndRestoreAsync(original, other, "postgres");

        var failure = await AskExpectingRefusalAsync(other.ConnectionString(), original.Acceptor.Identity);

        Assert.Contains("system_identifier", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("prepare")]
    [InlineData("accept")]
    [InlineData("read")]
    public async Task A_database_restored_over_itself_refuses_also_on_connections_opened_before(string request)
    {
        await using var original = await shared.NewAcceptorAsync();
        await original.AcceptAsync("a", B(5), "v");
        var database = new NpgsqlConnectionStringBuilder(original.ConnectionString).Database!;
        await DumpAndRestoreAsync(original, shared.Server, database, "--clean");

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => original.AskAsync(request switch
        {
            "prepare" => PrepareCall("a", B(9)),
            "accept" => AcceptCall("a", B(9), "w"),
            _ => ReadCall("a"),
        }));
        var later = await AskExpectingRefusalAsync(original.ConnectionString, original.Acceptor.Identity);

        Assert.False(failure.MayHaveTakenEffect);
        Assert.Contains("table oid", later.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_database_restored_beside_itself_refuses()
    {
        await using var original = await shared.NewAcceptorAsync();
        var beside = await shared.NewDatabaseAsync();
        await DumpAndRestoreAsync(original, shared.Server, new NpgsqlConnectionStringBuilder(beside).Database!);

        var failure = await AskExpectingRefusalAsync(beside, original.Acceptor.Identity);

        Assert.Contains("database oid", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_replica_refuses_and_refuses_still_when_it_is_promoted()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var original = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        await using var acceptor = await TestAcceptor.CreateAsync(original.ConnectionString());
        await acceptor.AcceptAsync("a", B(5), "v");
        await original.StopAsync();
        await using var copy = await PostgresServer.StartAsync(
            new PostgresServerOptions { CopyOf = original, AsReplica = true, InMemory = true });

        var asReplica = await AskExpectingRefusalAsync(copy.ConnectionString(), acceptor.Acceptor.Identity);
        await copy.ExecuteAsync("SELECT pg_promote()");
        var promoted = await AskExpectingRefusalAsync(copy.ConnectionString(), acceptor.Acceptor.Identity);

        Assert.Contains("pg_is_in_recovery", asReplica.Message, StringComparison.Ordinal);
        Assert.Contains("timeline", promoted.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("incarnation = gen_random_uuid()")]
    [InlineData("complete = false")]
    [InlineData("identity_oid = 1")]
    [InlineData("register_oid = 1")]
    public async Task An_identity_that_changes_under_an_open_connection_is_noticed_by_every_request(string change)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        AcceptorCall[] calls = [PrepareCall("a", B(9)), AcceptCall("a", B(9), "w"), ReadCall("a")];
        foreach (var call in calls)
        {
            await acceptor.AcceptAsync("a", B(5), "v");
            await acceptor.ExecuteAsync(
                "CREATE TABLE kept AS TABLE caspaxos.identity; " +
                $"UPDATE caspaxos.identity SET {change}");

            var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.AskAsync(call));

            Assert.False(failure.MayHaveTakenEffect);
            Assert.Equal(B(5), (await acceptor.RowAsync("a"))!.Promised);
            await acceptor.ExecuteAsync(
                "DELETE FROM caspaxos.identity; INSERT INTO caspaxos.identity TABLE kept; DROP TABLE kept");
        }
    }

    private static async Task<AcceptorUnavailableException> AskExpectingRefusalAsync(
        string connectionString, SlotIdentity identity)
    {
        await using var acceptor = new PostgresAcceptor(connectionString, identity, Patient);
        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => acceptor.AskAsync([PrepareCall("a", B(1))], default));
        Assert.False(failure.MayHaveTakenEffect);
        return failure;
    }

    private static async Task DumpAndRestoreAsync(
        TestAcceptor from, PostgresServer to, string database, params string[] options)
    {
        var file = Path.GetTempFileName();
        try
        {
            await RunAsync("pg_dump", ["-Fc", "-f", file, "-d", WayTo(from.ConnectionString)]);

            // The other server may not have the role. The schema and the rows are enough.
            await RunAsync(
                "pg_restore", ["-d", WayTo(to.ConnectionString(database)), "--no-privileges", .. options, file]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>Converts a connection string to the form that PostgreSQL's own programs use.</summary>
    private static string WayTo(string connectionString)
    {
        var way = new NpgsqlConnectionStringBuilder(connectionString);
        return $"host={way.Host} port={way.Port} dbname={way.Database} user={way.Username} password={way.Password}";
    }

    private static async Task RunAsync(string program, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(PostgresBinaries.PathOf(program), arguments)
        {
            RedirectStandardError = true,
        })!;
        var errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, errors);
    }
}
