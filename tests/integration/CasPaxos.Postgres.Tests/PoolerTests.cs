using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Rejoining;
using CasPaxos.Testing;
using Npgsql;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>Behind PgBouncer, each transaction checks its server and brings its own settings (rule 5).</summary>
[Collection(SharedServer.Name)]
[Trait("Category", "Slow")] // Only those runs install PgBouncer.
public sealed class PoolerTests(SharedServer shared)
{
    private const string Transaction = "pool_mode = transaction";
    private const string IgnoresOptions = "ignore_startup_parameters = options,extra_float_digits";

    private const string Session = """
        SELECT string_agg(name || '=' || setting, ', ' ORDER BY name)
               || (SELECT count(*) FROM pg_prepared_statements) || ' ' || pg_backend_pid()
          FROM pg_settings WHERE name NOT LIKE 'plpgsql.%'
        """;

    [Theory]
    [InlineData("", false)]
    [InlineData(IgnoresOptions, false)]
    [InlineData("", true)]
    public async Task A_replica_serves_whatever_the_defaults_are_and_leaves_nothing_in_a_session(
        string more, bool byDataSource)
    {
        await using var owner = await shared.NewAcceptorAsync();
        var database = new NpgsqlConnectionStringBuilder(owner.ConnectionString).Database;
        await owner.ExecuteAsync($"ALTER DATABASE {database} SET synchronous_commit = off");
        await owner.ExecuteAsync($"ALTER DATABASE {database} SET default_transaction_isolation = serializable");
        await using var pooler =
            await Pooler.StartAsync(owner.ConnectionString, Transaction, more, "default_pool_size = 1");
        var way = $"{pooler.ConnectionString};No Reset On Close=true;Application Name=shop";
        await using var source = NpgsqlDataSource.Create(way);
        await using var session = source.CreateCommand(Session);
        var before = await session.ExecuteScalarAsync();

        await using var cluster = await (byDataSource
            ? PostgresCluster.OpenAsync([source], Patient)
            : PostgresCluster.OpenAsync([way], Patient));
        var acceptor = cluster.Acceptors[0];
        for (var counter = 1; counter <= 5; counter++)
        {
            AssertEqual(new AcceptorReply.Accepted(B(counter)), await acceptor.AcceptAsync("a", B(counter), "v"));
        }

        Assert.Null((await acceptor.StatusAsync(default)).Problem);
        Assert.Single((await acceptor.ScanAsync(new(Epoch: 1, Prefix: "", After: null, Limit: 9), default)).Rows);
        Assert.Equal(before, await session.ExecuteScalarAsync());
    }

    [Theory]
    [InlineData(Transaction)]
    [InlineData("pool_mode = session")]
    public async Task An_init_and_a_snapshot_work(string mode)
    {
        await using var pooler = await Pooler.StartAsync(await shared.NewDatabaseAsync(), mode);
        await using var replica = await CreateAsync(pooler.ConnectionString);
        var snapshots = ((ISnapshotSource)replica.Acceptor).Snapshots!;
        await replica.AcceptAsync("a", B(1), "v");

        var snapshot = await snapshots.OpenAsync(epoch: 1, default);
        await snapshots.HoldAsync(snapshot, TimeSpan.FromMinutes(1), default);
        await snapshots.ReleaseAsync(snapshot, default);
        await replica.AcceptAsync("b", B(1), "v");

        Assert.Single((await snapshots.ReadAsync(snapshot, after: null, limit: 10, default)).Rows);
    }

    [Fact]
    public async Task A_late_answer_counts()
    {
        await using var owner = await shared.NewAcceptorAsync();
        await owner.ExecuteAsync("""
            CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(4); RETURN NEW; END $$;
            CREATE TRIGGER late BEFORE INSERT ON caspaxos.register FOR EACH ROW EXECUTE FUNCTION late();
            """);
        await using var pooler = await Pooler.StartAsync(owner.ConnectionString, Transaction);
        var options = Patient with
        {
            StatementTimeout = TimeSpan.FromSeconds(1),
            AnswerGrace = TimeSpan.FromSeconds(1),
        };
        await using var cluster = await PostgresCluster.OpenAsync([pooler.ConnectionString], options);

        AssertEqual(new AcceptorReply.Accepted(B(1)), await cluster.Acceptors[0].AcceptAsync("a", B(1), "v"));
    }

    [Fact]
    public async Task Open_connections_notice_a_promotion_and_the_standby_serves_only_after_its_rejoin()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var primary = await PostgresServer.StartAsync(new() { InMemory = true });
        await using var address = new TcpProxy(primary.Port);
        await using var pooler =
            await Pooler.StartAsync($"{primary.ConnectionString()};Port={address.Port}", Transaction);
        await using var replica = await CreateAsync(pooler.ConnectionString);
        var store = new PostgresSlotStore(new(pooler.ConnectionString), slot: 0, Patient);
        using var tables = store.OpenForRejoin();
        await replica.AcceptAsync("a", B(1), "v");
        await replica.Acceptor.SettleAsync();
        await using var standby = await PostgresServer.StartAsync(new() { InMemory = true });
        await standby.StopAsync();
        standby.ReplaceData(await primary.BackUpAsync());
        await standby.PromoteAsync();
        Assert.Null(await tables.ExamineAsync(default));
        using var pool = ConnectionPool.Open(new(pooler.ConnectionString), Patient, verify: null);
        await pool.UseAsync(ReadAsync, default);

        address.TargetPort = standby.Port;
        await pooler.ReconnectAsync();

        var refusal = await Assert.ThrowsAsync<PostgresException>(() => pool.UseAsync(ReadAsync, default));
        Assert.Contains("another server", refusal.MessageText, StringComparison.Ordinal);
        Assert.Equal("timeline", (await pool.UseAsync(ReadAsync, default))!.Identity.Displaced);
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => replica.AcceptAsync("a", B(2), "v"));
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => replica.AcceptAsync("a", B(2), "v"));

        var before = (await store.ProbeAsync(default)).Identity!.Configuration!;
        var found = (await tables.ExamineAsync(default))!;
        var claim = RejoinRules.ClaimOf(found, Guid.NewGuid());
        await tables.ClaimAsync(found.Incarnation, claim, default);
        await tables.FinishAsync(claim, before.Reincarnate((0, claim.Incarnation)), default, default);
        await using var rejoined = await PostgresCluster.OpenAsync([pooler.ConnectionString], Patient);
        Assert.Null((await rejoined.Acceptors[0].StatusAsync(default)).Problem);

        static Task<DatabaseFacts?> ReadAsync(NpgsqlConnection connection) =>
            DatabaseFacts.ReadAsync(connection, CancellationToken.None);
    }
}
