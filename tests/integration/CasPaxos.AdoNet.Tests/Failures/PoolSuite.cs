using System.Data.Common;
using CasPaxos.Acceptors;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>A replica shares connections with the application, and with the other providers of its process.</summary>
public abstract class PoolSuite(FailingServers servers) : FailureSuite(servers)
{
    [Fact]
    public async Task A_pool_that_does_not_reset_its_sessions_gets_them_back_as_they_were()
    {
        var pool = await CreatePoolAsync();
        await RunAsync(pool, Admin.ChangeSession);
        var before = await RunAsync(pool, Admin.ReadSession);

        var cluster = await OpenAsync(pool);
        await HasAsync(cluster.Slots[0].Acceptor, 1, "v1");
        cluster.Dispose();

        Assert.Equal(before, await RunAsync(pool, Admin.ReadSession));
    }

    [Fact]
    public async Task An_idle_replica_returns_its_connections_to_the_pool_of_the_application()
    {
        var pool = await CreatePoolAsync();
        var before = await RunAsync(pool, Admin.ReadSession);
        var acceptor = (await OpenAsync(pool)).Slots[0].Acceptor;
        await HasAsync(acceptor, 1, "v1");

        Assert.Equal(before, await RunAsync(pool, Admin.ReadSession));
        await HasAsync(acceptor, 1, "v1");
    }

    [Fact]
    public async Task A_provider_that_waits_for_a_lock_does_not_take_the_connection_of_another()
    {
        await StartOneAsync();
        var limits = Replicas.Limits with { ConnectionsMax = 1 };
        var busy = (await Scope.OpenAsync(Replicas.StoresOf(limits, Owner))).Slots[0].Acceptor;
        var other = (await Scope.OpenAsync(Replicas.StoresOf(limits, Owner))).Slots[0].Acceptor;
        Task<AcceptorReply> waiting;

        await using (await Admin.LockAsync(Database, "a"))
        {
            waiting = AskAsync(busy, AcceptCall("a", B(2), "v2"));

            AssertEqual(new AcceptorReply.Accepted(B(1)), await other.AcceptAsync("b", B(1), "w"));
            Assert.False(waiting.IsCompleted);
        }

        AssertEqual(new AcceptorReply.Accepted(B(2)), await waiting);
    }

    private static async Task<object?> RunAsync(DbDataSource pool, string sql)
    {
        await using var command = pool.CreateCommand(sql);
        return await command.ExecuteScalarAsync();
    }

    private async Task<DbDataSource> CreatePoolAsync()
    {
        (await StartOneAsync()).Dispose();
        return Scope.AddServer(Admin.CreateSingleSessionPool(Database));
    }

    private Task<OpenedCluster> OpenAsync(DbDataSource pool) =>
        Scope.OpenAsync(DatabaseStores.Of(pool, invariant: null, slot: 0, Replicas.Limits));
}

[Trait("Category", "Slow")]
public sealed class PoolOnPostgres(PostgresServers servers) : PoolSuite(servers), IClassFixture<PostgresServers>;

[Trait("Category", "Slow")]
public sealed class PoolOnMariaDb(MariaDbServers servers) : PoolSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class PoolOnMySql(MySqlServers84 servers) : PoolSuite(servers), IClassFixture<MySqlServers84>;
