using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Bench;

/// <summary>Three silos in this process, each with a node.</summary>
internal sealed class LocalNodes : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-bench-");

    public LocalNodes(Action<ISiloBuilder> configure) =>
        Hosts = Array.ConvertAll(Addresses, node => new HostBuilder()
            .UseOrleans(silo => configure(AddNode(silo, node))).Build());

    public Uri[] Addresses { get; } =
        [.. Enumerable.Range(0, 3).Select(static _ => new Uri($"http://127.0.0.1:{FreePorts.Next()}"))];

    public IHost[] Hosts { get; }

    /// <summary>The size of the first node's file, without the rows that are only in its log.</summary>
    public long FileBytes => new FileInfo(Path.Combine(DirectoryOf(Addresses[0]), "registers.db")).Length;

    public Task StartAsync() =>
        Task.WhenAll(Hosts.Select(static host => host.StartAsync()).Append(TestNodes.InitializeAsync(Addresses)));

    public async ValueTask DisposeAsync()
    {
        using (_folder)
        {
            await Task.WhenAll(Hosts.Select(static host => host.StopAsync(TimeSpan.FromSeconds(10))));
            Array.ForEach(Hosts, static host => host.Dispose());
        }
    }

    private string DirectoryOf(Uri node) => _folder.PathOf($"{node.Port}");

    private ISiloBuilder AddNode(ISiloBuilder silo, Uri node) => silo
        .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
        .UseCasPaxosCluster(options =>
        {
            (options.DataDirectory, options.Node) = (DirectoryOf(node), node.GetLeftPart(UriPartial.Authority));
            Array.ForEach(Addresses, one => options.Nodes.Add(one.GetLeftPart(UriPartial.Authority)));
            options.ClusterSecrets.Add(TestNodes.ClusterSecret);
            options.AllowSharedServer = options.AllowAnyFileSystem = true;
        });
}
