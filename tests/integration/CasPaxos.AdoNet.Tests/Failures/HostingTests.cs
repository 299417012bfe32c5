using CasPaxos.Registers.Slots;
using CasPaxos.Testing;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>Imitations of ways to run a server that do not suit a replica. Each exists for one product.</summary>
public sealed class HostingTests : IDisposable
{
    private readonly TestScope _scope = new();

    public void Dispose() => _scope.Dispose();

    [Theory]
    [InlineData("--cluster_name=shop --hot_standby=on --wal_log_hints=on --track_commit_timestamp=off", true)]
    [InlineData("--cluster_name=shop --hot_standby=on", false)]
    public async Task The_init_and_the_status_warn_of_Patroni(string arguments, bool warns)
    {
        var server = await StartPostgresAsync(arguments.Split(' '));

        await AssertCaveatAsync(server.ConnectionString(), warns ? "Patroni" : null);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("--server-id=42 --log-bin=mysql-bin --sync-binlog=1", "--server-id=42 to")]
    [InlineData("--server-id=1000 --log-bin=mysql-bin --sync-binlog=1", null)]
    [InlineData("--server-id=1", null)]
    public async Task The_init_and_the_status_warn_of_an_id_that_Bitnami_has_drawn(string arguments, string? remedy)
    {
        Skip.For(MariaDbServer.SkipReason);
        var parent = Directory.CreateDirectory(_scope.PathOf("bitnami/mariadb")).FullName;
        var server = _scope.AddServer(await MariaDbServer.StartAsync());
        await server.KillAsync();
        await Processes.RunAsync(Processes.Command("cp", "-a", server.DataFolder, parent));
        await server.RestartWithAsync([$"--datadir={parent}/data", .. arguments.Split(' ')]);

        await AssertCaveatAsync(await server.CreateReplicaAsync("shop"), remedy);
    }

    [Fact]
    public async Task A_login_that_may_not_see_the_settings_has_a_replica_that_serves()
    {
        var server = await StartPostgresAsync([]);
        await Replicas.InitializeAsync(server.ConnectionString());
        await server.ExecuteAsync(
            "REVOKE SELECT ON pg_settings FROM PUBLIC; " +
            "CREATE ROLE silo LOGIN PASSWORD 'trial' IN ROLE caspaxos_acceptor, caspaxos_eraser");

        var cluster = await _scope.OpenAsync($"{server.ConnectionString()};Username=silo;Password=trial");

        Assert.Null((await cluster.Slots[0].StatusAsync(default)).Problem);
    }

    private async Task<PostgresServer> StartPostgresAsync(string[] arguments)
    {
        Skip.For(PostgresBinaries.SkipReason);
        return _scope.AddServer(await PostgresServer.StartAsync(new() { InMemory = true, Arguments = arguments }));
    }

    private async Task AssertCaveatAsync(string database, string? part)
    {
        var (_, warnings) = await ClusterSlots.InitializeAsync(
            Replicas.StoresOf(database), new(null, null, Resume: false, AllowSharedServer: false), default);
        var status = await (await _scope.OpenAsync(database)).Slots[0].StatusAsync(default);

        Assert.Equal((null, null), (status.Problem, status.Warning));
        Assert.Equal(part is null ? 0 : 1, warnings.Length);
        Assert.Equal(part is null, status.Caveat is null);
        Assert.All(warnings, warning => Assert.Matches($"^Replica 0 at .*{part}", warning));
        Assert.All(warnings, warning => Assert.EndsWith(status.Caveat!, warning));
    }
}
