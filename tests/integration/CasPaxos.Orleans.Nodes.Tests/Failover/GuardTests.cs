using CasPaxos.Orleans.Failover;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

public sealed class GuardTests : IDisposable
{
    private readonly RecordingLogger _log = new();

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task The_only_node_is_not_evicted_and_the_refusal_is_reported()
    {
        await using var cluster = await StartAsync(static silo => silo.UseTransactions(), 0, 1);
        using var metrics = HostMetrics.Of(cluster[1]);
        var node = cluster[0].GetRequiredService<ILocalSiloDetails>();
        var prober = cluster[1].GetRequiredService<Prober>();

        await cluster[1].GetRequiredService<IClusterMembershipService>().TryKill(node.SiloAddress);

        var counted = await Eventually.ReachedAsync(
            () => Task.FromResult(metrics.Recorded("caspaxos.silo.evictions")), static all => all.Count > 0);
        Assert.Equal("[outcome, refused] [reason, quorum]", string.Join(' ', counted[0].Tags));
        var health = await cluster[1].GetRequiredService<SuspectWatch>().AskAsync(default);
        Assert.True(health.IsDegraded);
        Assert.Contains($"Silo {node.Name} is not evicted", $"{health}");
        Assert.Contains("has asked", Assert.Single(cluster[1].GetRequiredService<EvictionHistory>().Latest).Reason);
        Assert.Equal([3031], _log.Ids.Where(static id => id is >= 3030 and <= 3034).Distinct().Order());
        Assert.Empty(ReportedWarnings(cluster[0]));
        await Eventually.HoldsAsync(async () => await prober.PingAsync(node.SiloAddress, default) == Finding.Answers);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_pause_limit_beside_explicit_probes_gives_a_warning()
    {
        await using var cluster = await StartAsync(
            static silo => silo.Configure<ClusterMembershipOptions>(static probes => probes.NumMissedProbesLimit = 3)
                .Configure<CasPaxosClusterOptions>(static options => options.PauseLimit = TimeSpan.FromSeconds(30)),
            0);

        Assert.Contains(3033, _log.Ids);
        Assert.Contains("PauseLimit has no effect", Assert.Single(ReportedWarnings(cluster[0])));
    }

    private static IReadOnlyList<string> ReportedWarnings(IServiceProvider silo) =>
        silo.GetServices<SetupPart>().Aggregate(new SiloSetup(), static (setup, part) => part(setup)).Warnings;

    private async Task<TestCluster> StartAsync(Action<ISiloBuilder> configure, params int[] silos)
    {
        var cluster = new TestCluster(new TestStore.Nodes(1))
        {
            Configure = silo => configure(silo.ConfigureLogging(logging => logging.AddProvider(_log))),
        };
        await cluster.StartAsync(silos);
        return cluster;
    }
}
