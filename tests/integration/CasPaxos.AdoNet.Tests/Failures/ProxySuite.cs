using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>
/// Each statement checks its server (guarantee 7). This suite does not run on PostgreSQL, whose store refuses any proxy
/// that keeps sessions. There, PutBackTests sends each function to a restarted server.
/// </summary>
public abstract class ProxySuite(FailingServers servers) : FailureSuite(servers)
{
    private const string OtherServer = "leads to another server now";

    [Theory]
    [InlineData("SET GLOBAL server_id = @@server_id + 1000", "SET GLOBAL server_id = @@server_id - 1000")]
    [InlineData("SET GLOBAL read_only = 1", "SET GLOBAL read_only = 0")]
    [InlineData("SET GLOBAL innodb_flush_log_at_trx_commit = 2", "SET GLOBAL innodb_flush_log_at_trx_commit = 1")]
    public async Task No_kind_of_statement_runs_on_an_open_connection_after_its_server_has_changed(
        string change, string undo)
    {
        await CreateDatabaseAsync();
        var members = await Replicas.InitializeAsync(Owner);
        var next = new Configuration(members.ClusterId, 2, members.Members, 1, 1);
        Func<OpenedCluster, Task>[] calls =
        [
            cluster => cluster.AcceptorOf().ReadAsync("a"),
            cluster => cluster.AcceptorOf().AcceptAsync("a", B(2), "without a read"),
            cluster => cluster.AcceptorOf().ScanAsync(new ScanRequest(1, "", null, 10), default),
            cluster => cluster.AcceptorOf().ConfigureAsync(next, default),
            cluster => cluster.AcceptorOf().HearAsync(Guid.NewGuid(), new(Guid.NewGuid(), 1), default),
        ];
        await AcceptAsync(await OpenAsync(), 1, "v1", 0);
        var processes = await Task.WhenAll(calls.Select(_ => OpenAsync()));
        await Task.WhenAll(processes.Select(cluster => HasAsync(cluster.AcceptorOf(), 1, "v1")));

        await WhileAsync(on => Admin.QueryAsync(on ? change : undo), async () =>
        {
            foreach (var (call, cluster) in calls.Zip(processes))
            {
                Assert.Contains(OtherServer, (await FailAsync(call(cluster))).Message);
            }
        });

        await HasAsync(processes[0].AcceptorOf(), 1, "v1");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_old_copy_with_the_same_identity_does_not_serve_behind_a_proxy_that_keeps_sessions()
    {
        var writer = await StartThreeAsync();
        var proxy = await AddProxyAsync(keepsSettings: true);
        var reader = await OpenAsync();
        await Task.Delay(TimeSpan.FromSeconds(1)); // The starts of a server differ only by their seconds.

        var copy = await Admin.CopyFilesAsync(); // Its head says that it may serve.
        await HasAsync(reader.AcceptorOf(), 1, "old");
        await AcceptAsync(writer, 2, "new", 0, 1);
        await HeardAsync(writer, at: 1);
        writer.Dispose();
        await Admin.ReplaceFilesAsync(copy);
        await Admin.Server.RestartAsync();
        proxy.Reconnect();

        await RefusedAsync(reader.AcceptorOf(), "restored to an earlier state");
        Assert.NotEqual(0, proxy.Resumed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_session_on_the_same_server_is_used_only_if_it_has_our_settings(bool keepsSettings)
    {
        await CreateDatabaseAsync();
        await Replicas.InitializeAsync(Owner);
        await AcceptAsync(await OpenAsync(), 1, "v1", 0);
        var proxy = await AddProxyAsync(keepsSettings);
        var acceptor = (await OpenAsync()).AcceptorOf();
        await HasAsync(acceptor, 1, "v1");

        proxy.Reconnect();
        var failure = await Record.ExceptionAsync(() => acceptor.AcceptAsync("a", B(2), "w"));

        Assert.NotEqual(0, proxy.Resumed);
        Assert.True(keepsSettings ? failure is null : failure?.Message.Contains(OtherServer), $"{failure}");
        await (keepsSettings ? HasAsync(acceptor, 2, "w") : HasAsync(acceptor, 1, "v1"));
    }

    [Fact]
    public async Task The_ids_that_an_application_draws_do_not_look_like_a_restart()
    {
        var acceptor = (await StartOneAsync()).AcceptorOf();
        await acceptor.UseTablesAsync(
            async (_, tables) =>
            {
                for (var round = 0; round < 3; round++)
                {
                    await Admin.QueryAsync("SELECT BENCHMARK(8000000, UUID_SHORT())");
                    Assert.Single((await tables.ReadAsync([new("a")])).Rows);
                }

                return true;
            },
            default);
    }

    /// <summary>Leads all later processes to the first replica through a proxy.</summary>
    private async Task<SessionKeepingProxy> AddProxyAsync(bool keepsSettings)
    {
        var user = NewName();
        var proxy = Scope.AddServer(new SessionKeepingProxy(Admin.Port) { KeepsSettings = keepsSettings });
        await Admin.CreateLoginAsync(user, password: "");
        await Admin.SetSiloRightsAsync(user, Database, granted: true);
        Databases[0] = WithDriver(
            $"{Admin.ConnectionString(Database, user, "''")};Port={proxy.Port};SslMode=Disabled");
        return proxy;
    }
}

public sealed class ProxyOnMariaDb(MariaDbServers servers) : ProxySuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class ProxyOnMySql(MySqlServers84 servers) : ProxySuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class ProxyOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : ProxySuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class ProxyOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : ProxySuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
