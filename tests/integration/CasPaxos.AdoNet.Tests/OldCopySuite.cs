using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests;

/// <summary>A database that lacks commits never serves, and one that has only restarted does (rule 5).</summary>
public abstract class OldCopySuite(MariaDb shared) : IDisposable
{
    private static readonly string[] Tables = ["caspaxos_head", "caspaxos_mark", "caspaxos_register"];

    private readonly TestScope _scope = new();

    public void Dispose()
    {
        _scope.Dispose();
        GC.SuppressFinalize(this);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_dump_that_is_loaded_into_the_running_server_ends_the_replica(bool dropsTables)
    {
        var (databases, cluster) = await NewClusterAsync(shared.Server);
        var name = DatabaseServer.NameOf(databases[0]);
        await WriteAsync(cluster, 1);
        await EachTableAsync("CREATE TABLE old_{0} LIKE {0}; INSERT INTO old_{0} SELECT * FROM {0}", name);
        await WriteAsync(cluster, 2);

        await EachTableAsync(
            (dropsTables ? "DROP TABLE {0}; CREATE TABLE {0} LIKE old_{0};" : "DELETE FROM {0};") +
            "INSERT INTO {0} SELECT * FROM old_{0}",
            name);

        // Its connections are still open, and it would send this write without a read.
        await Replicas.RefusalOfAsync(cluster.AcceptorOf().AcceptAsync("a", B(3), "v"));
        await RequireEndedAsync(cluster);
        await RequireEndedAsync(await _scope.OpenAsync(databases));
    }

    [Theory]
    [InlineData("TRUNCATE TABLE caspaxos_register", "emptied")]
    [InlineData("UPDATE caspaxos_register SET stamp = stamp - 1", "different times")]
    public async Task A_table_of_registers_that_does_not_belong_to_its_head_is_refused(string sql, string reason)
    {
        var (databases, cluster) = await NewClusterAsync(shared.Server);
        await WriteAsync(cluster, 1);

        await shared.Server.ExecuteAsync(sql, DatabaseServer.NameOf(databases[0]));

        await Replicas.RefusalOfAsync(cluster.AcceptorOf().ReadAsync("a"));
        Assert.Matches($"{reason}|wiped", await Replicas.RefusalOfAsync(cluster.AcceptorOf().ReadAsync("a")));
    }

    [Fact]
    public async Task A_write_without_a_read_is_not_confirmed_by_a_table_that_was_emptied()
    {
        var (databases, cluster) = await NewClusterAsync(shared.Server);
        await WriteAsync(cluster, 1);

        await shared.Server.ExecuteAsync("TRUNCATE TABLE caspaxos_register", DatabaseServer.NameOf(databases[0]));

        await Replicas.RefusalOfAsync(cluster.AcceptorOf().AcceptAsync("a", B(2), "v"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_restarted_replica_serves_while_another_one_is_frozen_however_long_a_connection_may_take()
    {
        var (restarted, frozen) = (await StartOwnAsync(), await StartOwnAsync());
        string[] databases = await Task.WhenAll(
            restarted.CreateReplicaAsync("a"), shared.NewDatabaseAsync(), frozen.CreateReplicaAsync("c"));
        await Replicas.InitializeAsync(databases);
        var cluster = await _scope.OpenAsync([.. databases.Select(
            static (text, slot) => Orleans.Direct.DatabaseStores.Of($"{text};Connection Timeout=60", slot, new()))]);
        await RequireServingAsync(cluster);

        await frozen.PauseAsync();
        await restarted.RestartAsync();

        await RequireServingAsync(cluster);
    }

    [Fact]
    public async Task A_row_that_fails_its_checksum_never_votes_again() // Rule M15
    {
        var (databases, cluster) = await NewClusterAsync(shared.Server);
        await WriteAsync(cluster, 5);

        await shared.Server.ExecuteAsync(
            "UPDATE caspaxos_register SET ballots = INSERT(ballots, 12, 1, x'01') WHERE register_key = 'a'",
            DatabaseServer.NameOf(databases[0]));

        var acceptor = (await _scope.OpenAsync(databases)).AcceptorOf();
        AssertEqual(new AcceptorReply.Report(AcceptorRow.Lost.Accepted, default), await acceptor.ReadAsync("a"));
        Assert.IsType<AcceptorReply.Failed>(await acceptor.AcceptAsync("a", B(9), "v"));
    }

    /// <summary>Writes to the first replica, and lets the others hear of it.</summary>
    private static async Task WriteAsync(OpenedCluster cluster, long counter)
    {
        Assert.IsType<AcceptorReply.Accepted>(await cluster.AcceptorOf().AcceptAsync("a", B(counter), "v"));
        var own = cluster.Slots[0].Incarnation;
        var mark = (await cluster.AcceptorOf().UseTablesAsync((_, tables) => tables.ReadAsync([]), default)).Head.Mark;
        await cluster.AcceptorOf().PrepareAsync("other", B(counter)); // So that a later mark is certain.
        await Eventually.HoldsAsync(async () =>
            (await cluster.AcceptorOf(1).HearAsync(own, mark: null, default)).Any(heard => heard.Mark > mark));
    }

    private static Task RequireServingAsync(OpenedCluster cluster) =>
        Eventually.HoldsAsync(async () => (await cluster.AcceptorOf().StatusAsync(default)).Serves);

    private static Task RequireEndedAsync(OpenedCluster cluster) => Eventually.HoldsAsync(async () =>
        (await Replicas.RefusalOfAsync(cluster.AcceptorOf().ReadAsync("a"))).Contains("will not serve again"));

    private async Task<MariaDbServer> StartOwnAsync() =>
        _scope.AddServer(await (shared.Server.IsMySql ? MariaDbServer.StartMySqlAsync() : MariaDbServer.StartAsync()));

    private Task EachTableAsync(string sql, string database) => shared.Server.ExecuteAsync(
        string.Join(';', Tables.Select(table => sql.Replace("{0}", table, StringComparison.Ordinal))), database);

    /// <summary>The first replica is on the given server, and two others on the shared one.</summary>
    private async Task<(string[] Databases, OpenedCluster Cluster)> NewClusterAsync(MariaDbServer first)
    {
        string[] databases =
        [
            await first.CreateReplicaAsync($"first_{Guid.NewGuid():n}"),
            await shared.NewDatabaseAsync(),
            await shared.NewDatabaseAsync(),
        ];
        await Replicas.InitializeAsync(databases);
        return (databases, await _scope.OpenAsync(databases));
    }
}

public sealed class OldCopiesOnMariaDb(MariaDb server) : OldCopySuite(server), IClassFixture<MariaDb>;

[Trait("Category", "Slow")]
public sealed class OldCopiesOnMySql(MySql84 server) : OldCopySuite(server), IClassFixture<MySql84>;
