using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using Grpc.Core;

namespace CasPaxos.Grpc.Tests;

/// <summary>Clients learn the addresses of the gateways, and nothing else.</summary>
public sealed class GatewayTests : IAsyncLifetime
{
    private const string ClientSecret = "client-0123456789abcdef0123456789";

    private readonly Uri[] _gateways = [new("gwy.tcp://10.0.0.1:30000/0"), new("gwy.tcp://10.0.0.2:30000/0")];
    private TestCluster _nodes = null!;

    private static PeerOptions ClientOptions { get; } =
        TestCluster.Patient with { Security = new NodeSecurity { Secrets = () => [ClientSecret] } };

    public async ValueTask InitializeAsync() => _nodes = await TestCluster.StartAsync(2, options => options with
    {
        Gateways = (_, _) => Task.FromResult(new FoundGateways(_gateways, "")),
        ClientSecrets = () => [ClientSecret],
    });

    public async ValueTask DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    public async Task A_client_learns_the_gateways_from_any_node_that_answers()
    {
        using var client = new GatewayClient([TestCluster.AddressOf(1), .. _nodes.Addresses], ClientOptions);

        Assert.Equal(_gateways, await client.ListAsync());
    }

    [Fact]
    public async Task A_clients_secret_opens_no_acceptor_and_the_clusters_secret_is_no_clients()
    {
        using var cluster = new GatewayClient(_nodes.Addresses, TestCluster.Patient);

        var stranger = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => cluster.ListAsync());
        var client = await Assert.ThrowsAsync<GrpcClusterException>(
            () => GrpcCluster.InitializeAsync(_nodes.Addresses, ClientOptions));

        Assert.Contains("Unauthenticated", stranger.Message, StringComparison.Ordinal);
        Assert.Contains("Unauthenticated", client.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_can_ask_for_nothing_else()
    {
        using var client = await PlainClient.OpenAsync(_nodes.Addresses[0], ClientSecret, gateways: true);
        await client.SendAsync(client.Seal(Google.Protobuf.MessageExtensions.ToByteArray(
            new Request { Describe = new Describe() })));

        Assert.Equal(StatusCode.InvalidArgument, (await client.EndAsync()).StatusCode);
    }

    [Fact]
    public async Task A_client_learns_the_other_nodes_and_needs_the_given_one_no_more()
    {
        using var cluster = await _nodes.OpenAsync();
        using var client = new GatewayClient([_nodes.Addresses[0]], ClientOptions);
        await client.ListAsync();

        await _nodes.Servers[0].StopAsync(default);

        Assert.Equal(_gateways, await client.ListAsync());
    }
}
