using System.Net;
using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Service;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>Silos report clocks that differ, and go on working after a clock is corrected.</summary>
[Collection(DatabasesCollection.Name)]
public sealed class ClockTests(RegisterDatabases databases)
{
    private static readonly TimeSpan Skew = TimeSpan.FromHours(3);

    private readonly string _cluster = Make.Name();

    [Fact]
    public async Task Both_silos_report_a_skew_until_it_is_corrected()
    {
        RegisterDatabases.Need();
        var clock = new ShiftedClock { Shift = Skew };
        using var right = await StartAsync(new ShiftedClock());
        using var metrics = HostMetrics.Of(right.Services);
        using var fast = await StartAsync(clock);

        var reports = await Task.WhenAll(
            UntilAsync(right.Services, HealthStatus.Degraded), UntilAsync(fast.Services, HealthStatus.Degraded));
        var status = await right.Services.GetRequiredService<ServiceReporter>().StatusAsync(default);
        clock.Shift = TimeSpan.Zero;

        await Task.WhenAll(
            UntilAsync(right.Services, HealthStatus.Healthy), UntilAsync(fast.Services, HealthStatus.Healthy));
        Assert.All(reports, static text => Assert.Matches(@"differs by up to 0[23]:\S+ from that of 1 of 1", text));
        var address = fast.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        Assert.StartsWith($"The clock of silo {address} is 0", ClockHealth.FindWarning(status.Silos));
        Assert.StartsWith("The clock of one silo is 0", ClockHealth.FindWarning(status.WithoutPlaces().Silos));
        var measured = metrics.Recorded("caspaxos.clock.skew").Max(static one => one.Value);
        Assert.InRange(measured, Skew.TotalSeconds - 60, Skew.TotalSeconds);
        await Task.WhenAll(right.StopAsync(), fast.StopAsync());
    }

    [Fact]
    public async Task Grains_activate_again_after_the_clock_was_set_back()
    {
        var clock = new ShiftedClock { Shift = Skew };
        using var silo = OptionsTests.Silo([], builder => builder
            .UseLocalhostClustering(FreePorts.Next(), gatewayPort: 0).Services
            .AddKeyedSingleton<TimeProvider>(TimeProviderNames.ActivationManagement, clock)
            .AddSingleton<ClockWatch>());
        await silo.StartAsync();
        var grains = silo.Services.GetRequiredService<IGrainFactory>();
        clock.Shift = TimeSpan.Zero;
        await Assert.ThrowsAnyAsync<Exception>(() => grains.GetGrain<IAwakeGrain>(1).WakeAsync());

        silo.Services.GetRequiredService<ClockWatch>().LookAtOwn();

        await grains.GetGrain<IAwakeGrain>(2).WakeAsync();
        await silo.StopAsync();
    }

    [Fact]
    public async Task A_silo_with_only_the_membership_does_not_start_if_Orleans_has_another_collector()
    {
        using var silo = OptionsTests.Silo([], static builder => builder
            .UseCasPaxosClustering(static options => options.ConnectionStrings.Add("Host=127.0.0.1;Port=1"))
            .Services.AddSingleton<LoadedOrleans, WithoutCollector>());

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => silo.StartAsync());

        Assert.Contains("ActivationCollector, which it needs to activate grains", refusal.Message);
    }

    [Fact]
    public Task A_silo_starts_after_its_predecessor_with_a_clock_that_was_ahead_was_killed() =>
        StartAfterAsync(others: 0);

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_silo_starts_after_a_whole_cluster_with_clocks_that_were_ahead_was_killed() =>
        StartAfterAsync(others: 1);

    [Fact]
    public async Task The_cleanup_removes_a_dead_silo_that_is_dated_in_the_future_but_no_recent_one()
    {
        RegisterDatabases.Need();
        var registers = new Registers.RegisterClient(
            databases.Postgres.Cluster.Configuration, databases.Postgres.Cluster.Acceptors);
        var table = new CasPaxosMembershipTable(
            registers,
            new() { ServiceId = "s", ClusterId = _cluster },
            TimeSpan.FromMinutes(1),
            NullLogger.Instance,
            SiloAddress.New(IPAddress.Loopback, 1, 1));
        MembershipEntry[] silos =
            [Make.Silo(SiloStatus.Dead), Make.Silo(SiloStatus.Active, -Skew), Make.Silo(SiloStatus.Dead, -Skew)];
        foreach (var silo in silos)
        {
            Assert.True(await table.InsertRowAsync(silo, (await table.ReadAllAsync()).Version.Next()));
        }

        await table.CleanupDefunctSiloEntriesAsync(DateTimeOffset.UtcNow.AddDays(-7));

        Assert.Equal(
            silos[..2].Select(static silo => silo.SiloAddress),
            (await table.ReadAllAsync()).Members.Select(static row => row.Item1.SiloAddress).Order());
    }

    [Fact]
    public void A_silo_that_has_really_started_later_is_not_taken_for_a_predecessor()
    {
        var (self, later) = (Make.Silo().SiloAddress, Make.Silo(SiloStatus.Active, TimeSpan.FromSeconds(1)));

        var table = MembershipRecord.Empty.Insert(later, 1);

        Assert.Null(new FutureTimes(self, TimeProvider.System).RemovePredecessors(table));
        Assert.Empty(new FutureTimes(self, new ShiftedClock { Shift = -Skew }).RemovePredecessors(table)!.Rows);
    }

    private async Task StartAfterAsync(int others)
    {
        RegisterDatabases.Need();
        await using var table = Make.Table(databases.Postgres, _cluster, service: _cluster);
        var port = FreePorts.Next();
        var predecessor = await AddAsync(table, port);
        for (var i = 0; i < others; i++)
        {
            await AddAsync(table, FreePorts.Next());
        }

        using var silo = await StartAsync(new ShiftedClock(), builder => builder
            .Configure<EndpointOptions>(endpoints => endpoints.SiloPort = port)
            .Configure<ClusterMembershipOptions>(static membership =>
                membership.IAmAliveTablePublishTimeout = TimeSpan.FromMilliseconds(300)));

        await silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IAwakeGrain>(1).WakeAsync();
        Assert.Null((await table.ReadAllAsync()).TryGet(predecessor));
        await silo.StopAsync();
    }

    /// <summary>Adds the row of an active silo whose clock is ahead.</summary>
    private static async Task<SiloAddress> AddAsync(IMembershipTable table, int port)
    {
        var silo = Make.Silo(SiloStatus.Active, -Skew);
        silo.SiloAddress = SiloAddress.New(
            IPAddress.Loopback, port, SiloAddress.AllocateNewGeneration() + (int)Skew.TotalSeconds);
        Assert.True(await table.InsertRowAsync(silo, (await table.ReadAllAsync()).Version.Next()));
        return silo.SiloAddress;
    }

    private static async Task<string> UntilAsync(IServiceProvider services, HealthStatus status)
    {
        var entry = await Eventually.ReachedAsync(
            async () =>
            {
                await (services.GetService<ClockWatch>()?.CompareAsync(default) ?? Task.CompletedTask);
                return (await services.GetRequiredService<HealthCheckService>().CheckHealthAsync())
                    .Entries["caspaxos-ready"];
            },
            entry => entry.Status == status && entry.Data.ContainsKey("clock") == (status != HealthStatus.Healthy));
        return entry.Description!;
    }

    private async Task<IHost> StartAsync(TimeProvider clock, Action<ISiloBuilder>? more = null)
    {
        var slots = databases.Postgres.ConnectionStrings;
        var silo = OptionsTests.Silo([], builder =>
        {
            ProviderHosts.Place(builder, _cluster);
            builder.Services.AddSingleton(services =>
                new ClockWatch(services, services.GetRequiredService<ILogger<ClockWatch>>()) { Time = clock });
            builder.Services.AddHealthChecks().AddCasPaxos();
            builder.UseCasPaxosClustering(options => Make.Databases(options, slots));
            builder.AddCasPaxos(options =>
                slots.ToList().ForEach(slot => options.Slots.Add(new() { ConnectionString = slot })));
            more?.Invoke(builder);
        });
        await silo.StartAsync();
        return silo;
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }

    private sealed class WithoutCollector : LoadedOrleans
    {
        public override Type? Find(string assembly, string type) =>
            type == OrleansInternals.Collector.TypeName ? typeof(object) : base.Find(assembly, type);
    }
}

public interface IAwakeGrain : IGrainWithIntegerKey
{
    Task WakeAsync();
}

public sealed class AwakeGrain : Grain, IAwakeGrain
{
    public Task WakeAsync() => Task.CompletedTask;
}
