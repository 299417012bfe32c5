using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Nodes.Tests.Upgrading;

/// <summary>Rule F8 on nodes. The suite of streams has the same on databases, with Orleans' own membership.</summary>
public sealed class JoinCheckTests
{
    [Fact]
    public async Task A_silo_stays_out_of_the_membership_until_the_older_one_has_stopped()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1)) { Configure = Publish("0.8.3245+2300610") };
        await cluster.StartAsync(0);
        cluster.Configure = Publish("0.7.2950+562cf8c");
        await cluster.StartAsync(1);
        var older = cluster[1].GetRequiredService<ILocalSiloDetails>().SiloAddress;
        cluster.Configure = static silo => silo.Services.AddSingleton(static services =>
        {
            var check = ActivatorUtilities.CreateInstance<JoinCheck>(services);
            check.EarlyTimeout = TimeSpan.FromMinutes(1);
            return check;
        });

        var refusal = await cluster.RefuseAsync(2);

        Assert.Contains($"({older}) runs version 0.7.2950+562cf8c", refusal);
        var table = await cluster[0].GetRequiredService<IMembershipTable>().ReadAllAsync();
        Assert.Equal([SiloStatus.Active, SiloStatus.Active], table.Members.Select(static row => row.Item1.Status));
        await cluster.StopAsync(1);
        await cluster.StartAsync(2);
    }

    [Fact]
    public async Task A_node_publishes_all_that_release_0_8_reads()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        await cluster.StartAsync(0);

        var manifest = cluster[0].GetRequiredService<IClusterManifestProvider>().LocalGrainManifest;

        var acceptor = manifest.Grains[GrainType.Create("caspaxos.acceptor")].Properties;
        Assert.Equal(Versions.Software, acceptor["caspaxos.version"]);
        Assert.Equal("6", acceptor["caspaxos.protocol"]);
        Assert.All(
            ["roll-call", "clock", "reach", "team-expiry"], name => Assert.Contains($"caspaxos.{name}", acceptor.Keys));
        var all = manifest.Grains.Values.SelectMany(static grain => grain.Properties.Keys).ToList();
        Assert.All(["filters", "eviction-guard", "lifeline"], name => Assert.Contains($"caspaxos.{name}", all));
        Assert.Equal("6", FindInterface("IRegisterServiceGrain").Properties["caspaxos.protocol"]);

        // These tell 0.7 from 0.8 if a silo names no version.
        Assert.All(["IAcceptorGrain", "IProbeGrain"], name => FindInterface(name));

        GrainInterfaceProperties FindInterface(string name) =>
            manifest.Interfaces[GrainInterfaceType.Create($"caspaxos.{name}")];
    }

    private static Action<ISiloBuilder> Publish(string version) =>
        silo => silo.Services.AddSingleton<IGrainPropertiesProvider>(new VersionLabel(version));
}
