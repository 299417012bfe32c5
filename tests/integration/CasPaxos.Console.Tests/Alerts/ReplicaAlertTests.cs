using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Console.Tests.Alerts;

/// <summary>Machines and disks fail under silos that have processes of their own.</summary>
[Trait("Category", "Slow")]
public sealed class ReplicaAlertTests : IAsyncLifetime
{
    private readonly TestScope _scope = new();

    public ValueTask InitializeAsync()
    {
        AlertRules.RequireTool();
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    [Theory]
    [InlineData(ReplicaKind.Embedded)]
    [InlineData(ReplicaKind.Postgres)]
    [InlineData(ReplicaKind.AdoNet)]
    public async Task Alerts_fire_while_a_cluster_loses_one_replica_after_the_other(ReplicaKind store)
    {
        Skip.For(DiskShim.SkipReason ?? (store == ReplicaKind.Embedded ? null : ReplicaServer.SkipReason));
        var cluster = await StartAsync(new() { Store = store, Disks = DiskKind.Modelled });
        var rules = new AlertRules(_scope, cluster.HttpUrls);
        var hasNodes = store == ReplicaKind.Embedded;
        await using var load = new Load();
        await load.AddAsync(2, caller => PutAsync(cluster, $"{caller}"));

        await rules.RaiseAsync(() => SlowDownAsync(cluster.CloudDisks[2]), "SlowStore");
        cluster.CloudDisks[2].TurnOn(cacheBytes: null, slowness: 1); // So slow a database needs attention too.
        await rules.RaiseAsync(
            () => cluster.Members[2].HurtAsync(ReplicaHarm.Killed),
            hasNodes
                ? ["SlotUnreachable", "TeamAtRisk", "SlotBehind", "SiloDown", "Eviction"]
                : ["SlotUnreachable", "TeamAtRisk", "SlotBehind", "DatabaseNeedsAttention"]);
        if (!hasNodes)
        {
            await rules.RaiseAsync(cluster.Silos[2].KillAsync, "SiloDown", "Eviction");
        }

        await rules.RaiseAsync(
            () => cluster.Members[1].HurtAsync(ReplicaHarm.Killed),
            hasNodes
                ? ["TeamWithoutQuorum", "OperationsFail", "MostSilosDown", "NodeNotWhole"]
                : ["TeamWithoutQuorum", "OperationsFail"]);
        if (!hasNodes)
        {
            await rules.RaiseAsync(cluster.Silos[1].KillAsync, "MostSilosDown");
        }
    }

    [Fact]
    public async Task A_single_node_is_not_at_risk_until_its_disk_and_its_memory_are()
    {
        Skip.For(await NodeDisk.SkipReasonAsync());
        var cluster = await StartAsync(new()
        {
            Silos = 1,
            Replicas = 1,
            Disks = DiskKind.Small,
            LauncherOf = static _ => ["env", "DOTNET_GCHeapHardLimit=0x8000000"],
        });
        var rules = new AlertRules(_scope, cluster.HttpUrls);
        await using var load = new Load();
        await load.AddAsync(1, _ => PutAsync(cluster, "small"));

        var firing = await Eventually.ReachedAsync(
            () => rules.FindFiringAsync("DiskAlmostFull", "MemoryLow", "TeamAtRisk"),
            static found => found.Contains("DiskAlmostFull") && found.Contains("MemoryLow"));

        Assert.DoesNotContain("TeamAtRisk", firing);
        await rules.RaiseAsync(
            async () =>
            {
                await cluster.Disks[0].FillAsync();
                await load.AddAsync(4, _ => PutAsync(cluster, $"{Guid.NewGuid()}", bytes: 500_000));
            },
            "StoreRefuses",
            "StoreFails");
    }

    [Fact]
    public async Task A_rebalancing_to_nodes_that_are_down_raises_an_alert()
    {
        var nodes = _scope.AddSilo(
            new GrowingNodes(6, new Dictionary<string, string> { ["Silo:Prometheus"] = "true" }));
        await nodes.CreateAsync(3);
        await nodes.RunAsync("cluster auto off");
        await nodes.RunAsync("bench --seconds 1 --registers 1000");
        await nodes.StartAsync(6);

        await new AlertRules(_scope, [nodes.Silos[0].HttpUrl!]).RaiseAsync(
            async () =>
            {
                await Eventually.HoldsAsync(async () => (await Task.WhenAll(
                    nodes.Silos.Select(static silo => silo.IsReadyAsync()))).All(static isReady => isReady));
                await nodes.BeginSlowlyAsync("cluster grow --to 6");
                await Task.WhenAll(nodes.Silos[4].KillAsync(), nodes.Silos[5].KillAsync());
            },
            "HandOverStalled");
    }

    private static Task SlowDownAsync(CloudDisk disk)
    {
        disk.TurnOn(cacheBytes: null, slowness: 150);
        return Task.CompletedTask;
    }

    private static async Task PutAsync(SiloProcessCluster cluster, string key, int bytes = 1)
    {
        using var http = new HttpClient { BaseAddress = cluster.HttpUrls[0] };
        using var value = new ByteArrayContent(System.Security.Cryptography.RandomNumberGenerator.GetBytes(bytes));
        using var answer = await http.PutAsync($"registers/shop/{key}", value);
    }

    private async Task<SiloProcessCluster> StartAsync(SiloProcessClusterOptions options)
    {
        var cluster = _scope.AddSilo(new SiloProcessCluster(options with
        {
            Settings = new Dictionary<string, string>
            {
                ["Silo:Prometheus"] = "true",
                ["CasPaxos:VerifyInterval"] = "00:00:02",
            },
        }));
        await cluster.StartAsync();
        return cluster;
    }
}
