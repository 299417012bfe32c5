using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using static CasPaxos.Client.Tests.TestNode;

namespace CasPaxos.Client.Tests;

/// <summary>The commands wait for a starved node as long as the timeout allows, but not for what is dead.</summary>
public sealed class SlowNodeTests : IAsyncLifetime
{
    /// <summary>Longer than a test waits for a command.</summary>
    private const string Longest = "--timeout=600";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-slow-node-");
    private readonly int _node = FreePorts.Next();
    private readonly int _gateway = FreePorts.Next();
    private TimeSpan _gatewayDelay;
    private IHost _host = null!;

    public async ValueTask InitializeAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), _gateway)
            .Configure<SiloConnectionOptions>(options => options.ConfigureGatewayInboundConnection(
                connections => connections.Use(next => async connection =>
                {
                    await Task.Delay(_gatewayDelay); // Orleans' clients cannot use a gateway behind a proxy.
                    await next(connection);
                })))
            .UseTestNode(Http(_node), _folder.FullName));
        _host = builder.Build();
        await _host.Services.InitializeCasPaxosAsync();
        await _host.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Commands_succeed_through_a_node_and_a_gateway_that_take_six_seconds_to_answer()
    {
        await using var node = new TcpProxy(_node) { Delay = TimeSpan.FromSeconds(3) };
        _gatewayDelay = 2 * node.Delay;

        var results = await Task.WhenAll(
            RunAsync(ClusterSecret, "put", "a", "v", "--direct", Http(node.Port), Longest),
            RunAsync(ClusterSecret, "status", "--direct", Http(node.Port), Longest),
            RunAsync(ClientSecret, "put", "b", "v", "--nodes", Http(node.Port), Longest),
            RunAsync(ClientSecret, "put", "c", "v", "--gateway", $"127.0.0.1:{_gateway}", Longest));

        Assert.All(results, result => Assert.True(result.ExitCode == 0, result.ToString()));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Without_a_timeout_a_command_waits_for_a_node_that_accepts_the_connection()
    {
        await using var node = new TcpProxy(_node) { Delay = TimeSpan.FromSeconds(1.5) };

        var result = await RunAsync(ClientSecret, "status", "--nodes", Http(node.Port));

        Assert.True(result.ExitCode == 0, result.ToString());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_long_timeout_is_not_spent_on_a_refusal_or_on_a_node_that_a_quorum_does_not_need()
    {
        using var hung = new TcpListener(IPAddress.Loopback, 0);
        hung.Start();
        var both = $"{Http(_node)},{Http(((IPEndPoint)hung.LocalEndpoint).Port)}";
        var closed = FreePorts.Next();

        var results = await Task.WhenAll(
            RunAsync(ClusterSecret, "put", "a", "v", "--direct", both, Longest),
            RunAsync(ClusterSecret, "get", "a", "--direct", Http(closed), Longest),
            RunAsync(ClientSecret, "get", "a", "--nodes", Http(closed), Longest));

        Assert.True(results is [{ ExitCode: 0 }, { ExitCode: 6 }, { ExitCode: 6 }], string.Concat<object>(results));
    }

    [Fact]
    public async Task A_cluster_id_without_silos_is_named_beside_that_of_the_nodes()
    {
        var result = await RunAsync(ClientSecret, "get", "a", "--nodes", Http(_node), "--cluster-id", "green", Longest);

        Assert.Equal(6, result.ExitCode);
        Assert.Contains("No silo with the cluster id 'green'", result.Errors);
        Assert.Contains("The nodes have the cluster id 'default'", result.Errors);
    }

    private static string Http(int port) => $"http://127.0.0.1:{port}";
}
