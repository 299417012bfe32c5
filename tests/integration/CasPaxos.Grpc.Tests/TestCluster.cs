using System.Net;
using CasPaxos.Grpc.Serving;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Grpc.Tests;

/// <summary>Nodes in this process, each with its own server.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    public const string Secret = "0123456789abcdef0123456789abcdef";
    public const string OtherSecret = "fedcba9876543210fedcba9876543210";

    private readonly List<AcceptorServer> _servers = [];

    private TestCluster()
    {
    }

    public static NodeSecurity WithSecret { get; } = new() { Secrets = () => [Secret] };

    /// <summary>Long timeouts, because the machine may be busy. For tests that are not about timeouts.</summary>
    public static PeerOptions Patient { get; } = new()
    {
        Security = WithSecret,
        ConnectTimeout = TimeSpan.FromSeconds(30),
        AnswerTimeout = TimeSpan.FromSeconds(30),
        PageTimeout = TimeSpan.FromSeconds(30),
        KeepAlive = TimeSpan.FromSeconds(30),
    };

    public List<MemoryNode> Nodes { get; } = [];

    public IReadOnlyList<AcceptorServer> Servers => _servers;

    public IReadOnlyList<Uri> Addresses => [.. _servers.Select(server => AddressOf(server.Port))];

    public static Uri AddressOf(int port, string scheme = "http") => new($"{scheme}://127.0.0.1:{port}");

    /// <summary>Starts nodes without any data.</summary>
    public static async Task<TestCluster> StartAsync(
        int nodes = 1,
        Func<AcceptorServerOptions, AcceptorServerOptions>? configure = null,
        ILoggerFactory? loggers = null)
    {
        var cluster = new TestCluster();
        for (var i = 0; i < nodes; i++)
        {
            var options = new AcceptorServerOptions
            {
                Listen = new IPEndPoint(IPAddress.Loopback, 0),
                Security = WithSecret,
                GreetingMax = TimeSpan.FromSeconds(20), // The machine may be busy.
            };
            var node = new MemoryNode();
            var server = new AcceptorServer(
                node.ToHosted(), configure?.Invoke(options) ?? options, loggers ?? NullLoggerFactory.Instance);
            await server.StartAsync();
            cluster.Nodes.Add(node);
            cluster._servers.Add(server);
        }

        return cluster;
    }

    /// <summary>Initialises a cluster of these nodes, and opens it.</summary>
    public async Task<GrpcCluster> OpenAsync(PeerOptions? options = null)
    {
        await GrpcCluster.InitializeAsync(Addresses, options ?? Patient);
        return await GrpcCluster.OpenAsync(Addresses, options ?? Patient);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }
    }
}
