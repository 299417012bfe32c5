using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>What a supervisor sees of real nodes that start, stop and fail.</summary>
[Collection(ClusterTests.Collection)]
public sealed class RestartTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_with_a_quorum_is_ready_only_when_the_others_reach_it_and_it_has_caught_up()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3));
        await using var name = PutBehindProxy(cluster, node: 2);
        await cluster.StartAsync(0, 1, 2);
        await UntilReadyAsync(cluster[2]);
        await cluster.StopAsync(2);
        await cluster[0].Client.GetGrain<INoteGrain>("missed").WriteAsync("text");
        var missedAt = DateTimeOffset.UtcNow;

        name.Mode = ProxyMode.Refuse;
        await cluster.StartAsync(2);
        var waiting = await Eventually.ReachedAsync(
            () => AskAsync(cluster[2], "ready"), static entry => StoreOf(entry, 2)?.Warning?.Contains("reach") == true);
        name.Mode = ProxyMode.Pass;
        var ready = await UntilReadyAsync(cluster[2]);

        Assert.True(((RegisterHealth)waiting.Data["service"]).HasQuorum);
        Assert.Equal(HealthStatus.Unhealthy, waiting.Status);
        Assert.Contains("waits until all other silos reach it", waiting.Description);
        Assert.True(StoreOf(ready, 2)?.WholeAsOf > missedAt);
        await Eventually.ReachedAsync(
            () => AskAsync(cluster[2], "may-stop"), static entry => entry.Status == HealthStatus.Healthy);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_that_has_given_up_waiting_warns_until_all_silos_reach_it()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3));
        await using var name = PutBehindProxy(cluster, node: 2);
        await cluster.StartAsync(0, 1, 2);
        await UntilReadyAsync(cluster[2]);
        await cluster.StopAsync(2);
        name.Mode = ProxyMode.Refuse;
        await cluster.StartAsync(2);
        await Eventually.HoldsAsync(WarnsAsync);

        // With only one silo that complains, the node gives up after 90 s.
        await cluster.StopAsync(1);
        await Task.Delay(TimeSpan.FromSeconds(95));
        await UntilReadyAsync(cluster[2]);

        Assert.True(await WarnsAsync());
        name.Mode = ProxyMode.Pass;
        await Eventually.HoldsAsync(async () => !await WarnsAsync());

        async Task<bool> WarnsAsync() =>
            StoreOf(await AskAsync(cluster[2], "ready"), 2)?.Warning?.Contains("cannot reach it") == true;
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_stopping_node_keeps_the_quorum_until_a_spare_has_replaced_the_lost_one()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3, spares: 1));
        cluster.Configure = static silo => AddChecks(silo).Configure<CasPaxosClusterOptions>(
            static options => (options.StopDelayMax, options.ReplaceAfter) =
                (TimeSpan.FromHours(1), TimeSpan.FromSeconds(45))); // Longer than a node waits without the delay.
        await cluster.StartAsync(0, 1, 2, 3);
        await UntilReadyAsync(cluster[0]);
        await cluster.StopAsync(0);

        await cluster.StopAsync(2).WaitAsync(TimeSpan.FromMinutes(5));

        await cluster[1].Client.GetGrain<INoteGrain>("after").WriteAsync("text");
        var after = (RegisterHealth)(await UntilReadyAsync(cluster[3])).Data["service"];
        Assert.True(after is { HasQuorum: true, Epoch: > 1 });
    }

    [Fact]
    public async Task A_silo_whose_process_survives_a_fatal_error_is_not_live()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        var survivor = new Survivor();
        cluster.Configure = silo =>
        {
            // It stands for Orleans' own handler, which is there before ours, and whose abort has no effect.
            var services = AddChecks(silo).Services;
            services.Remove(services.Single(static service => service.ServiceType == typeof(SiloLiveness)));
            SiloLiveness.AddTo(services.AddSingleton<IFatalErrorHandler>(survivor));
        };
        await cluster.StartAsync(0);
        var before = await AskAsync(cluster[0], "live");

        cluster[0].GetRequiredService<IFatalErrorHandler>().OnFatalException(this, "evicted");

        Assert.Equal((HealthStatus.Healthy, "evicted"), (before.Status, survivor.Context));
        Assert.Equal(HealthStatus.Unhealthy, (await AskAsync(cluster[0], "live")).Status);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_evicted_silo_is_not_live_although_the_application_has_its_own_handler()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        cluster.Configure = static silo => AddChecks(silo).Services.AddSingleton<IFatalErrorHandler, Survivor>()
            .Configure<ClusterMembershipOptions>(static one => one.TableRefreshTimeout = TimeSpan.FromSeconds(1));
        await cluster.StartAsync(0, 1);
        var table = cluster[1].GetRequiredService<IMembershipTable>(); // The guard would keep a silo that lives.
        var victim = cluster[1].GetRequiredService<ILocalSiloDetails>().SiloAddress;

        await Eventually.HoldsAsync(async () =>
        {
            var read = await table.ReadAllAsync();
            var (entry, etag) = read.TryGet(victim)!;
            entry.Status = SiloStatus.Dead;
            return await table.UpdateRowAsync(entry, etag, read.Version.Next());
        });

        await Eventually.ReachedAsync(
            () => AskAsync(cluster[1], "live"), static entry => entry.Status == HealthStatus.Unhealthy);
        Assert.Equal(HealthStatus.Healthy, (await AskAsync(cluster[0], "live")).Status);
    }

    /// <summary>The proxy stands for the node's name, which others may fail to resolve.</summary>
    private static TcpProxy PutBehindProxy(TestCluster cluster, int node)
    {
        var real = cluster.AddressOf(node);
        var name = new TcpProxy(new Uri(real).Port);
        cluster.Configure = silo => AddChecks(silo).Configure<CasPaxosClusterOptions>(options =>
        {
            options.Nodes[node] = $"http://127.0.0.1:{name.Port}";
            if (options.Node == real)
            {
                (options.Node, options.Listen) = (options.Nodes[node], new Uri(real).Authority);
            }
        });
        return name;
    }

    private static ISiloBuilder AddChecks(ISiloBuilder silo) =>
        silo.ConfigureServices(static services => services.AddHealthChecks().AddCasPaxos().AddCasPaxosMayStop());

    private static StoreStatusInfo? StoreOf(HealthReportEntry entry, int slot) =>
        (entry.Data.GetValueOrDefault("service") as RegisterHealth)?.Slots.ElementAtOrDefault(slot)?.Store;

    private static async Task<HealthReportEntry> AskAsync(IServiceProvider silo, string tag) =>
        (await silo.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains(tag)))
            .Entries.Values.Single();

    private static Task<HealthReportEntry> UntilReadyAsync(IServiceProvider silo) =>
        Eventually.ReachedAsync(() => AskAsync(silo, "ready"), static entry => entry.Status != HealthStatus.Unhealthy);

    private sealed class Survivor : IFatalErrorHandler
    {
        public string? Context { get; private set; }

        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
            Context = context;
    }
}
