using System.Net;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Client.Tests;

/// <summary>A client that asks nodes for gateways learns which secret is missing.</summary>
public sealed class ClientSecretTests
{
    private const string ClusterSecret = "cluster-0123456789abcdef0123456789";

    [Theory]
    [InlineData(false, "it serves no clients.*CasPaxos:Cluster:ClientSecrets.*--gateway.*--direct")]
    [InlineData(true, "must be one of the node's ClientSecrets")]
    public async Task The_cluster_secret_gets_no_gateways_but_the_remedy(bool hasClientSecret, string remedy)
    {
        using var folder = new TemporaryFolder("caspaxos-client-secret-");
        var node = $"http://127.0.0.1:{FreePorts.Next()}";
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next())
            .UseCasPaxosCluster(options =>
            {
                options.Nodes.Add(options.Node = node);
                options.ClusterSecrets.Add(ClusterSecret);
                (options.DataDirectory, options.AllowAnyFileSystem) = (folder.PathOf("node"), true);
                if (hasClientSecret)
                {
                    options.ClientSecrets.Add($"not-{ClusterSecret}");
                }
            }));
        using var host = builder.Build();
        await host.Services.InitializeCasPaxosAsync();
        await host.StartAsync();

        var status = await Cli.RunAsync(
            ["status", "--nodes", node],
            variables: new Dictionary<string, string> { ["CASPAXOS_SECRET"] = ClusterSecret });

        Assert.Equal(ExitCodes.Failed, status.ExitCode);
        Assert.Matches(remedy, status.Errors);
    }
}
