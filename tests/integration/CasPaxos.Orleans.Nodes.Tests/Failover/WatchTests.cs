using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Failover;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

/// <summary>Silos in this process watch each other, and rows without a process.</summary>
public sealed class WatchTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_refused_request_is_carried_out_when_its_obstacle_is_gone()
    {
        // With such probes, Orleans does not ask for any eviction itself.
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        cluster.Configure = static silo =>
            silo.Configure<ClusterMembershipOptions>(static probes => probes.ProbeTimeout = TimeSpan.FromMinutes(30));
        await cluster.StartAsync(0);
        var table = cluster[0].GetRequiredService<IMembershipTable>();
        var membership = cluster[0].GetRequiredService<IClusterMembershipService>();
        var (first, second) = (await AddAsync(table, SiloStatus.Active), await AddAsync(table, SiloStatus.Active));
        await membership.TryKill(first);
        await membership.TryKill(second);
        var history = cluster[0].GetRequiredService<EvictionHistory>();
        await Eventually.HoldsAsync(() => Task.FromResult(history.Latest is [.., { IsRefused: true }]));
        Assert.Contains("too many silos", history.Latest[^1].Reason);

        await AddAsync(table, SiloStatus.Joining); // It replaces the first.

        await Eventually.HoldsAsync(
            () => Task.FromResult(membership.CurrentSnapshot.GetSiloStatus(second) == SiloStatus.Dead));
    }

    [Fact]
    public async Task Silos_hear_each_other_and_stop_on_an_Orleans_that_keeps_its_calls_elsewhere()
    {
        using var log = new RecordingLogger();
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        cluster.Configure = silo => silo.ConfigureLogging(logging => logging.AddProvider(log))
            .Services.AddSingleton<LoadedOrleans, OrleansWithoutCallbacks>();
        await cluster.StartAsync(0, 1);
        var other = cluster[1].GetRequiredService<ILocalSiloDetails>().SiloAddress;

        await Eventually.HoldsAsync(
            () => Task.FromResult(cluster[0].GetRequiredService<HeartbeatReceiver>().Hears(other)));
        await Eventually.HoldsAsync(async () => await Ports.ProbeAsync(other) == Finding.Answers);
        await cluster[0].GetRequiredService<Departure>().ReleaseAsync(other);
        await cluster.StopAsync(1);

        Assert.Contains(4874, log.Ids);
        Assert.Empty(log.Ids.Intersect([3030, 3031, 6012]));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_joins_although_the_only_active_one_is_silent_and_keeps_its_port_open()
    {
        using var silent = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        silent.Start();
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        await cluster.StartAsync(0);
        var stale = await AddAsync(
            cluster[0].GetRequiredService<IMembershipTable>(),
            SiloStatus.Active,
            (IPEndPoint)silent.LocalEndpoint,
            age: TimeSpan.FromHours(1));
        await cluster.StopAsync(0);

        await cluster.StartAsync(0);

        var membership = cluster[0].GetRequiredService<IClusterMembershipService>();
        await Eventually.HoldsAsync(() =>
            Task.FromResult(membership.CurrentSnapshot.GetSiloStatus(stale) is SiloStatus.Dead or SiloStatus.None));
    }

    private static async Task<SiloAddress> AddAsync(
        IMembershipTable table, SiloStatus status, IPEndPoint? endpoint = null, TimeSpan age = default)
    {
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(endpoint ?? new(IPAddress.Loopback, FreePorts.Next()), 1),
            SiloName = "without a process",
            HostName = "localhost",
            Status = status,
            StartTime = DateTime.UtcNow - age,
            IAmAliveTime = DateTime.UtcNow - age,
        };
        await Eventually.HoldsAsync(
            async () => await table.InsertRowAsync(entry, (await table.ReadAllAsync()).Version.Next()));
        return entry.SiloAddress;
    }

    private sealed class OrleansWithoutCallbacks : LoadedOrleans
    {
        public override Type? Find(string assembly, string type) =>
            type == OrleansInternals.Calls.Client ? typeof(object) : base.Find(assembly, type);
    }
}
