using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Orleans.Zones;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Messaging;
using Orleans.Runtime.Placement;

namespace CasPaxos.Orleans.Nodes.Tests.Zones;

/// <summary>Clients prefer the gateways of their zone, and grains are placed in the zone of their caller.</summary>
public sealed class ZoneTests
{
    [Fact]
    public async Task New_grains_run_on_all_silos_of_the_callers_zone_unless_they_ask_for_another_place()
    {
        await using var scope = new TestScope();

        // Orleans' own default chooses by load, and may put all grains on one silo of the zone.
        var cluster = await StartAsync(scope, "abb", placement: new RandomPlacement());
        var placement = Assert.IsType<CallerZonePlacement>(cluster[0].GetRequiredService<PlacementStrategy>());
        Assert.IsType<RandomPlacement>(placement.Within);
        var (ofA, ofB) = (GrainsOf(await cluster.ConnectAsync("a")), GrainsOf(await cluster.ConnectAsync(" b ")));

        // A silo places grains on another only after it has fetched that one's manifest, which it does by itself.
        await Eventually.HoldsAsync(() => Task.FromResult(Enumerable.Range(0, 3).All(silo =>
            cluster[silo].GetRequiredService<IClusterManifestProvider>().Current.Silos.Count == 3)));
        Assert.Equal("silo-1 silo-2", await PlaceAsync(cluster[1].Client));
        Assert.Equal("silo-0", await PlaceAsync(ofA));
        Assert.Equal("silo-1 silo-2", await PlaceAsync(ofB));
        Assert.Contains("b", await Task.WhenAll(Enumerable.Range(0, 60)
            .Select(_ => ofA.GetGrain<IAnywhereGrain>(Guid.NewGuid()).GetZoneAsync())));
        Assert.False(cluster[0].GetRequiredService<CasPaxosMembershipTable>().UsesOrleansDirectory);
        Assert.DoesNotContain(6005, cluster.Log.Ids);

        RequestContext.Set(
            IPlacementDirector.PlacementHintKey, cluster[2].GetRequiredService<ILocalSiloDetails>().SiloAddress);
        Assert.Equal("silo-2", await PlaceAsync(cluster[0].Client));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_client_leaves_its_zone_while_no_gateway_there_answers_and_returns_without_a_failed_call()
    {
        await using var scope = new TestScope();
        var (cluster, log) = (await StartAsync(scope, "ab"), new RecordingLogger());
        var grains = GrainsOf(await cluster.ConnectAsync("b", log));
        Assert.Equal("silo-1", await PlaceAsync(grains));

        // Only the client loses the silo, which stays in the membership.
        cluster.GatewayOf(1).StopListening();
        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => PlaceAsync(grains)) is null);
        Assert.Equal("silo-0", await PlaceAsync(grains));
        Assert.Contains(5011, log.Ids);

        // At any time, some of these are in flight through the other zone.
        var calls = Task.WhenAll(Enumerable.Range(0, 20).Select(async _ =>
        {
            while (!log.Ids.Contains(5012))
            {
                await grains.GetGrain<IZoneGrain>(Guid.NewGuid()).LocateAsync(TimeSpan.FromSeconds(1));
            }
        }));
        cluster.GatewayOf(1).ListenAgain();
        await calls.WaitAsync(TimeSpan.FromMinutes(3));
        await Eventually.HoldsAsync(async () => await PlaceAsync(grains) == "silo-1");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Without_the_setting_or_a_zone_that_exists_all_silos_and_gateways_are_used()
    {
        await using var scope = new TestScope();
        var cluster = await StartAsync(scope, "ab", static silo => silo
            .Configure<CasPaxosClusterOptions>(static options => options.PlaceGrainsInCallerZone = false));
        var log = new RecordingLogger();

        Assert.Equal(2, (await GatewaysOf(await cluster.ConnectAsync(zone: ""))).Count);
        Assert.Equal(2, (await GatewaysOf(await cluster.ConnectAsync("misspelt", log))).Count);
        Assert.Contains(log.Messages, static message => message.Contains("zone 'misspelt' answers, of 0"));
        Assert.Equal(cluster.GatewayOf(1).Port, Assert.Single(await GatewaysOf(await cluster.ConnectAsync("b"))).Port);
        Assert.IsType<ResourceOptimizedPlacement>(cluster[0].GetRequiredService<PlacementStrategy>());
        Assert.True(cluster[0].GetRequiredService<CasPaxosMembershipTable>().UsesOrleansDirectory);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_running_cluster_takes_the_setting_silo_by_silo_only_with_its_present_directory()
    {
        await using var scope = new TestScope();
        var cluster = new ZonedCluster(scope, "abb", members: 1);
        Use(static options => (options.Zone, options.PlaceGrainsInCallerZone) = (null, false));
        await cluster.InitializeAsync();

        Use(static _ => { });
        var refusal = await cluster.Silos.RefuseAsync(2);
        Use(static options => options.GrainDirectory = GrainDirectoryKind.Orleans);
        await cluster.Silos.StartAsync(1);

        Assert.Contains("PlaceGrainsInCallerZone, set GrainDirectory to Orleans", refusal);
        Assert.Equal("silo-1", await PlaceAsync(cluster[1].Client));
        Assert.NotEmpty(await PlaceAsync(cluster[0].Client));

        void Use(Action<CasPaxosClusterOptions> change) => cluster.Silos.Configure = silo => silo.Configure(change);
    }

    [Theory]
    [InlineData(" ", "has no zone")]
    [InlineData("a", "later registers RandomPlacement")]
    public async Task A_silo_refuses_the_setting_where_it_would_have_no_effect(string zone, string reason)
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        cluster.Configure = silo => silo
            .Configure<CasPaxosClusterOptions>(own => (own.PlaceGrainsInCallerZone, own.Zone) = (true, zone))
            .Services.AddSingleton<PlacementStrategy, RandomPlacement>();

        Assert.Contains(reason, await cluster.RefuseAsync(0));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silos_and_clients_with_their_membership_in_a_database_keep_to_their_zones()
    {
        Skip.For(MariaDbServer.SkipReason);
        await using var scope = new TestScope();
        var database = await scope.AddServer(await MariaDbServer.StartAsync()).CreateReplicaAsync("shop");
        foreach (var zone in (string[])["a", "b"])
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.UseOrleans(silo => silo.BeCheap().BePatient()
                .ConfigureEndpoints(IPAddress.Loopback, scope.NextPort(), scope.NextPort())
                .Configure<global::Orleans.Configuration.SiloOptions>(names => names.SiloName = zone)
                .UseCasPaxosClustering(options => Configure(options, zone))
                .AddCasPaxos(options => options.Slots.Add(new() { ConnectionString = database }))
                .UseCasPaxosGrainDirectoryAsDefault());
            var host = scope.AddSilo(builder.Build(), static host => host.StopAsync());
            await (zone is "a" ? host.Services.InitializeCasPaxosAsync() : Task.CompletedTask);
            await host.StartAsync();
        }

        var client = Host.CreateEmptyApplicationBuilder(null);
        client.UseOrleansClient(own => own.UseCasPaxosClustering(options => Configure(options, "b")));
        var connected = scope.AddClient(client.Build(), static host => host.StopAsync());
        await connected.StartAsync();

        Assert.Equal("b", await PlaceAsync(GrainsOf(connected)));

        void Configure(CasPaxosClusteringOptions options, string zone)
        {
            options.ConnectionStrings.Add(database);
            (options.Zone, options.PlaceGrainsInCallerZone) = (zone, true);
        }
    }

    private static async Task<ZonedCluster> StartAsync(
        TestScope scope, string zones, Action<ISiloBuilder>? more = null, PlacementStrategy? placement = null)
    {
        var cluster = new ZonedCluster(scope, zones, members: 1) { Placement = placement };
        cluster.Silos.Configure += more;
        await cluster.InitializeAsync();
        for (var silo = 1; silo < zones.Length; silo++)
        {
            await cluster.Silos.StartAsync(silo);
        }

        return cluster;
    }

    private static IGrainFactory GrainsOf(IHost client) => client.Services.GetRequiredService<IGrainFactory>();

    private static Task<IList<Uri>> GatewaysOf(IHost client) =>
        client.Services.GetRequiredService<IGatewayListProvider>().GetGatewaysAsync();

    /// <summary>Activates new grains, and returns the names of their silos.</summary>
    private static async Task<string> PlaceAsync(IGrainFactory grains)
    {
        var places = await Task.WhenAll(
            Enumerable.Range(0, 60).Select(_ => grains.GetGrain<IZoneGrain>(Guid.NewGuid()).LocateAsync()));
        return string.Join(' ', places.Select(static place => place.Silo).Distinct().Order());
    }
}
