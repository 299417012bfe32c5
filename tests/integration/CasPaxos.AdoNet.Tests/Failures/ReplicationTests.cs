using CasPaxos.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>
/// A standby with other settings can repeat all our statements. PostgreSQL's standbys copy pages, not statements.
/// </summary>
[Trait("Category", "Slow")]
public sealed class ReplicationTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_standby_gets_the_same_tables_in_every_format_of_the_binary_log(bool isMySql)
    {
        var missing = isMySql ? MariaDbServer.MySqlSkipReason : MariaDbServer.SkipReason;
        Skip.For(missing);
        await using var scope = new TestScope();
        Func<string[], Task<MariaDbServer>> startAsync =
            isMySql ? MariaDbServer.StartMySqlAsync : MariaDbServer.StartAsync;
        var primary = scope.AddServer(await startAsync(["--log-bin=binary", "--sync-binlog=1"]));
        var standby = scope.AddServer(await startAsync(["--server-id=2", "--innodb-flush-log-at-trx-commit=2"]));
        await ConnectAsync(primary, standby);

        foreach (var format in (string[])["STATEMENT", "MIXED", "ROW"])
        {
            var name = $"in_{format.ToLowerInvariant()}";
            await primary.ExecuteAsync($"SET GLOBAL binlog_format = {format}");
            await UseEveryStatementAsync(scope, await primary.CreateReplicaAsync(name));
            await primary.ExecuteAsync("CREATE TABLE orders (id INT PRIMARY KEY)", name);

            var tables = $"SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = '{name}'";
            await Eventually.HoldsAsync(async () =>
            {
                Assert.DoesNotMatch("(Slave|Replica) SQL.*Error", standby.ReadLog());
                return await standby.QueryAsync(tables) is 4L
                    && Equals(await DigestAsync(primary, name), await DigestAsync(standby, name));
            });
        }

        Assert.DoesNotContain("unsafe", primary.ReadLog(), StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Readers_of_the_change_log_write_nothing_into_a_binary_log_of_statements(bool isMySql)
    {
        var missing = isMySql ? MariaDbServer.MySqlSkipReason : MariaDbServer.SkipReason;
        Skip.For(missing);
        await using var scope = new TestScope();
        string[] settings = ["--log-bin=binary", "--sync-binlog=1", "--binlog-format=MIXED"];
        var server = scope.AddServer(
            await (isMySql ? MariaDbServer.StartMySqlAsync(settings) : MariaDbServer.StartAsync(settings)));
        var database = await server.CreateReplicaAsync("shop");
        await Replicas.InitializeAsync(database);
        using var cluster = await scope.OpenAsync(database);
        await ((IChangeLogStore)Replicas.StoresOf(database)[0])
            .ResetChangeLogAsync(cluster.Slots[0].Incarnation, isWanted: true, default);
        var log = DatabaseSnapshots.LogOf(cluster.Slots[0].Acceptor)!;
        var before = CountBytes();

        for (var i = 0; i < 200; i++)
        {
            var start = await log.ReadChangesAsync(epoch: 1, position: null, default);
            Assert.Equal([], (await log.ReadChangesAsync(epoch: 1, start.Next, default)).Changes);
        }

        // The replica's opening writes a few statements. Each has more than 100 bytes.
        Assert.InRange(CountBytes() - before, 0, 200 * 100);

        long CountBytes() => new DirectoryInfo(server.DataFolder).GetFiles("binary.0*").Sum(static file => file.Length);
    }

    private static async Task ConnectAsync(MariaDbServer primary, MariaDbServer standby)
    {
        await primary.ExecuteAsync(
            "CREATE USER standby@localhost; GRANT REPLICATION SLAVE ON *.* TO standby@localhost; " +
            (primary.IsMySql ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER"));
        await standby.ExecuteAsync(primary.IsMySql
            ? $"CHANGE REPLICATION SOURCE TO source_host = '127.0.0.1', source_port = {primary.Port}, " +
                "source_user = 'standby'; START REPLICA"
            : $"CHANGE MASTER TO master_host = '127.0.0.1', master_port = {primary.Port}, master_user = 'standby'; " +
                "START SLAVE");
    }

    private static async Task UseEveryStatementAsync(TestScope scope, string database)
    {
        await Replicas.InitializeAsync(database);
        using var cluster = await scope.OpenAsync(database);
        var acceptor = cluster.AcceptorOf();
        await acceptor.AskAsync([AcceptCall("a", B(1), "v"), AcceptCall("gone", B(1), Tombstone)], default);
        await acceptor.PrepareAsync("a", B(2));
        Assert.IsType<AcceptorReply.Accepted>(await acceptor.AcceptAsync("a", B(2), @"\'w"));
        Assert.IsType<AcceptorReply.Erased>(await acceptor.EraseAsync("gone", B(1), version: 1));
        await acceptor.HearAsync(Guid.NewGuid(), new(Guid.NewGuid(), 1), default);
        await acceptor.SettleAsync();
        Assert.Null((await acceptor.StatusAsync(default)).Problem);
    }

    private static Task<object?> DigestAsync(MariaDbServer server, string database) => server.QueryAsync(
        """
        SELECT CONCAT_WS(' ',
            (SELECT CONCAT_WS(' ', generation, mark, CRC32(state)) FROM caspaxos_head),
            (SELECT SUM(CRC32(CONCAT_WS(' ', register_key, stamp, ballots, record))) FROM caspaxos_register),
            (SELECT SUM(CRC32(CONCAT(incarnation, opening, mark))) FROM caspaxos_mark))
        """,
        database);
}
