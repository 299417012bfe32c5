using System.Net.Sockets;
using CasPaxos.Orleans;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>Makes silos of this process nodes.</summary>
internal static class TestNode
{
    public const string ClusterSecret = "cluster-0123456789abcdef0123456789";
    public const string ClientSecret = "client-0123456789abcdef0123456789";

    /// <summary>Gives a silo its store and both secrets, and a timeout that outlasts a stall of the machine.</summary>
    /// <param name="nodes">The addresses in its settings; none for only its own.</param>
    public static ISiloBuilder UseTestNode(this ISiloBuilder silo, string node, string folder, params string[] nodes) =>
        silo.Configure<CasPaxosOptions>(static options => options.Timeout = TimeSpan.FromMinutes(1))
            .UseCasPaxosCluster(options =>
            {
                Array.ForEach(nodes is [] ? [node] : nodes, options.Nodes.Add);
                options.Node = node;
                options.DataDirectory = folder;
                options.ClusterSecrets.Add(ClusterSecret);
                options.ClientSecrets.Add(ClientSecret);
                options.AllowAnyFileSystem = options.AllowSharedServer = true;
            });

    /// <summary>The start of a new node ends only once it is a member, and a command needs it before that.</summary>
    public static Task WaitUntilListeningAsync(params string[] nodes) =>
        Task.WhenAll(nodes.Select(static node => Eventually.HoldsAsync(async () =>
        {
            using var client = new TcpClient();
            await client.ConnectAsync("127.0.0.1", new Uri(node).Port)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return client.Connected;
        })));

    /// <summary>Runs a command with a secret.</summary>
    public static Task<CliResult> RunAsync(string secret, params string[] arguments) =>
        Cli.RunAsync(arguments, new Dictionary<string, string> { ["CASPAXOS_SECRET"] = secret });
}
