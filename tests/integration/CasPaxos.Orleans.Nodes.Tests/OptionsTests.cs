using System.Net;
using CasPaxos.Testing;
using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Settings in code and in a configuration, and the messages for wrong ones.</summary>
public sealed class OptionsTests
{
    private const string Secret = "a secret of nodes that are only tests";

    [Fact]
    public async Task Every_wrong_setting_of_a_node_is_named_with_what_to_do()
    {
        using var silo = Silo(options =>
        {
            options.Nodes.Add("http://a:7070/path");
            options.Nodes.Add("http://b:7070");
            options.Nodes.Add("http://b:7070");
            options.Node = "http://c:7070";
            options.Listen = "here";
            options.ClusterSecrets.Add("short");
            options.ClientSecrets.Add("short");
        });

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => silo.StartAsync());

        Assert.All(
            [
                "Nodes:0: 'http://a:7070/path' is not the address of a node",
                "Nodes:1: 'http://b:7070' occurs 2 times",
                "Node: 'http://c:7070' is not one of the addresses in Nodes",
                "DataDirectory: is missing",
                "Listen: 'here' is not an IP address with a port",
                "ClusterSecrets:0: has 5 characters, and needs 32 or more",
                "ClientSecrets: one is also in ClusterSecrets",
            ],
            part => Assert.Contains(part, failure.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_cluster_without_nodes_and_a_directory_without_a_node_are_named()
    {
        using var silo = Silo(options => options.DataDirectory = "/data");

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => silo.StartAsync());

        Assert.Contains("Nodes: there are 0; a cluster has 1 to 9", failure.Message, StringComparison.Ordinal);
        Assert.Contains("Node: is missing, and DataDirectory", failure.Message, StringComparison.Ordinal);
        Assert.Contains("ClusterSecrets: there are none", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Slots_that_cannot_hold_the_membership_or_do_not_contain_this_node_are_named()
    {
        using var silo = Silo(
            options =>
            {
                options.Nodes.Add("http://a:7070");
                options.Node = "http://a:7070";
                options.DataDirectory = "/data";
                options.ClusterSecrets.Add(Secret);
            },
            silo => silo
                .AddAdoNetGrainStorage("late", options =>
                    (options.Invariant, options.ConnectionString) = ("Npgsql", "Host=b"))
                .AddCasPaxos(options => options.Slots.Add(
                    new CasPaxosSlotOptions { GrainStorage = "late", Incarnation = Guid.NewGuid() })));

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => silo.StartAsync());

        Assert.Contains("in grain storage 'late'. It cannot hold the membership", failure.Message);
        Assert.Contains("Node: 'http://a:7070' is the Node of none of the Slots", failure.Message);
    }

    [Fact]
    public async Task Every_wrong_setting_of_a_client_is_named()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleansClient(client => client.UseCasPaxosCluster(options => options.Nodes.Add("db0:7070")));
        using var client = builder.Build();

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => client.StartAsync());

        Assert.Contains("Nodes:0: 'db0:7070' is not the address of a node", failure.Message, StringComparison.Ordinal);
        Assert.Contains("ClientSecrets: there are none", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_section_says_all_that_the_parts_of_a_silo_need_to_know()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["CasPaxos:Cluster:Nodes:0"] = "http://a:7070",
            ["CasPaxos:Cluster:Nodes:1"] = "Host=b;Database=slot",
            ["CasPaxos:Cluster:Nodes:2"] = "http://[::1]:7072",
            ["CasPaxos:Cluster:Node"] = "http://[::1]:7072",
            ["CasPaxos:Cluster:DataDirectory"] = "/data",
            ["CasPaxos:Cluster:ClusterSecrets:0"] = Secret,
        });
        builder.UseOrleans(silo => silo.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster")));
        using var host = builder.Build();

        var registers = host.Services.GetRequiredService<IOptions<CasPaxosOptions>>().Value;
        var membership = host.Services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
        var cluster = host.Services.GetRequiredService<IOptions<CasPaxosClusterOptions>>().Value;

        Assert.Equal(["http://a:7070", null, "http://[::1]:7072"], registers.Slots.Select(slot => slot.Node));
        Assert.Equal("Host=b;Database=slot", registers.Slots[1].ConnectionString);
        Assert.Equal(2, registers.Slot);
        Assert.Equal([Secret], registers.ClusterSecrets);
        Assert.Equal(3, host.Services.GetRequiredService<RegisterHost>().Options.FindStores(host.Services).Count);
        Assert.Equal(new IPEndPoint(IPAddress.IPv6Loopback, 7072), cluster.EndPoint);
        Assert.Equal("/data/registers.db", cluster.Store.Path);

        // These decide when a silo is stale, and so how many votes evict it.
        Assert.Equivalent(new ClusterMembershipOptions { MaxProbeTimeout = TimeSpan.FromSeconds(5) }, membership);
    }

    private static IHost Silo(Action<CasPaxosClusterOptions> configure, Action<ISiloBuilder>? more = null)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo =>
        {
            silo.UseCasPaxosCluster(configure);
            silo.ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next());
            more?.Invoke(silo);
        });
        return builder.Build();
    }
}
