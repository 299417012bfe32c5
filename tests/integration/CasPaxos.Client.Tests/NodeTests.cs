using System.Net;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static CasPaxos.Client.Tests.TestNode;

namespace CasPaxos.Client.Tests;

/// <summary>The commands on a cluster that stores its own state: one silo with one slot, in this process.</summary>
public sealed class NodeTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-node-");
    private readonly string _node = $"http://127.0.0.1:{FreePorts.Next()}";
    private IHost _host = null!;

    private string SecretFile => Path.Combine(_folder.FullName, "secret");

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(SecretFile, ClusterSecret + "\n");
        _host = await StartAsync("data", _node);
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Nodes_tell_the_gateways_to_clients_and_can_be_asked_directly()
    {
        var dead = $"http://127.0.0.1:{FreePorts.Next()}";

        var put = await RunAsync(ClientSecret, "put", "node/a", "v", "--nodes", $"{dead},{_node}");
        var got = await Cli.RunAsync(["get", "node/a", "--direct", _node, "--secret-file", SecretFile]);
        var status = await RunAsync(ClusterSecret, "status", "--direct", _node);
        var stranger = await RunAsync("stranger-0123456789abcdef0123456789", "get", "node/a", "--nodes", _node);
        var client = await RunAsync(ClientSecret, "get", "node/a", "--direct", _node);
        var nobody = await RunAsync(ClusterSecret, "get", "node/a", "--direct", dead);

        Assert.True(put.ExitCode == 0, put.ToString());
        Assert.True(got.ExitCode == 0, got.ToString());
        Assert.Equal("v", got.Text);
        Assert.Contains("quorum: yes (1 of 1 replicas serve", status.Text);
        Assert.True((stranger.ExitCode, client.ExitCode, nobody.ExitCode) == (6, 6, 6), $"{stranger}{client}{nobody}");
        Assert.Contains("Unauthenticated", stranger.Errors + client.Errors);
        Assert.Contains("Cannot connect to any node", nobody.Errors);
        Assert.DoesNotContain("0123456789abcdef", stranger.Errors + client.Errors + nobody.Errors);
    }

    [Fact]
    public async Task An_operator_evicts_a_silo_but_not_the_one_that_the_quorum_needs()
    {
        var table = _host.Services.GetRequiredService<IMembershipTable>();
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, FreePorts.Next(), generation: 1),
            SiloName = "useless",
            HostName = "localhost",
            Status = SiloStatus.Joining, // The silo would not evict such a row before the command does.
            StartTime = DateTime.UtcNow,
            IAmAliveTime = DateTime.UtcNow,
        };
        Assert.True(await table.InsertRowAsync(entry, (await table.ReadAllAsync()).Version.Next()));

        var needed = await EvictAsync(_host.Services.GetRequiredService<ILocalSiloDetails>().Name);
        var elsewhere = await EvictAsync("useless", "--cluster-id", "green");
        var evicted = await EvictAsync("useless", "--json");

        Assert.Equal((2, 3, 0), (needed.ExitCode, elsewhere.ExitCode, evicted.ExitCode));
        Assert.Contains("A quorum needs", needed.Errors);
        Assert.Contains("wasDead", evicted.Text);
        Assert.Equal(SiloStatus.Dead, (await table.ReadRowAsync(entry.SiloAddress)).Members[0].Item1.Status);

        Task<CliResult> EvictAsync(params string[] arguments) =>
            RunAsync(ClusterSecret, ["silo", "evict", .. arguments, "--direct", _node]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_and_a_database_of_one_cluster_can_be_asked_directly()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var server = await PostgresServer.StartAsync();
        string[] slots = [$"http://127.0.0.1:{FreePorts.Next()}", server.ConnectionString()];
        using var host = await StartAsync("mix", slots);
        string[] direct = ["--allow-shared-server", "--direct", slots[0], "--direct", slots[1]];

        var put = await RunAsync(ClusterSecret, ["put", "mix/a", "v", .. direct]);
        var status = await RunAsync(ClusterSecret, ["status", .. direct]);
        await server.KillAsync();
        var half = await RunAsync(ClusterSecret, ["get", "mix/a", .. direct]);
        await server.RestartAsync(); // Without a quorum, the silo would wait for two minutes before it stops.
        await host.StopAsync();
        await server.KillAsync();
        var none = await RunAsync(ClusterSecret, ["get", "mix/a", .. direct]);

        Assert.True(put.ExitCode == 0, put.ToString());
        Assert.Contains("quorum: yes (2 of 2 replicas serve", status.Text);
        Assert.True(half.ExitCode == 4, half.ToString());
        Assert.True(none.ExitCode == 6, none.ToString());
        Assert.Contains("Cannot connect to any replica", none.Errors);
    }

    private async Task<IHost> StartAsync(string data, params string[] slots)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next())
            .UseTestNode(slots[0], Path.Combine(_folder.FullName, data), slots));
        var host = builder.Build();
        await host.Services.InitializeCasPaxosAsync();
        await host.StartAsync();
        return host;
    }
}
