using System.Net;
using System.Net.Sockets;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The init from an application's own host, and a host that waits for it.</summary>
public sealed class OwnHostInitTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-own-init-");
    private readonly string[] _nodes = [.. Enumerable.Range(0, 2).Select(_ => $"http://127.0.0.1:{FreePorts.Next()}")];

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_init_with_the_settings_of_a_running_node_calls_that_node_and_waits_for_a_later_one()
    {
        using var first = Build(0, "first");
        using var second = Build(1, "second");
        using var stray = Build(0, "stray");
        var started = first.Built.StartAsync();
        await UntilListensAsync(0);

        var init = stray.Services.InitializeCasPaxosAsync();
        await Task.WhenAny(init, Task.Delay(500));
        var both = Task.WhenAll(started, second.Built.StartAsync());
        var made = await init;

        Assert.False(Directory.Exists(_folder.PathOf("stray")));
        Assert.Equal(_nodes, made.Members.Select(member => member.Address));
        await both.WaitAsync(TimeSpan.FromMinutes(3));
        await Task.WhenAll(first.Built.StopAsync(), second.Built.StopAsync()); // Alone, the last would have no quorum.
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_starts_with_the_files_that_an_init_has_made_for_it_in_another_folder()
    {
        using var second = Build(1, "second");
        var started = second.Built.StartAsync();
        using (var stray = Build(0, "stray"))
        {
            await stray.Services.InitializeCasPaxosAsync();
        }

        Directory.Move(_folder.PathOf("stray"), _folder.PathOf("first"));

        using var first = Build(0, "first");
        await Task.WhenAll(started, first.Built.StartAsync()).WaitAsync(TimeSpan.FromMinutes(3));
        Assert.Equal(2, first.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Count);
        await Task.WhenAll(first.Built.StopAsync(), second.Built.StopAsync());
    }

    /// <summary>Orleans evicts a joining silo whose start is older than MaxJoinAttemptTime.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_time_that_a_node_has_waited_does_not_count_as_time_of_joining()
    {
        using var first = Build(0, "first");
        using var second = Build(1, "second");
        var started = Task.WhenAll(first.Built.StartAsync(), second.Built.StartAsync());
        await Task.WhenAll(UntilListensAsync(0), UntilListensAsync(1));
        var waitedUntil = DateTime.UtcNow;

        using (var init = Build(0, "init"))
        {
            await init.Services.InitializeCasPaxosAsync();
        }

        await started.WaitAsync(TimeSpan.FromMinutes(3));
        var table = await first.Services.GetRequiredService<IMembershipTable>().ReadAllAsync();
        await Task.WhenAll(first.Built.StopAsync(), second.Built.StopAsync());

        Assert.Equal([true, true], table.Members.Select(row => row.Item1.StartTime >= waitedUntil));
    }

    [Fact]
    public void Nodes_without_the_membership_warn_of_a_grain_directory()
    {
        using var host = SettingsHost.Silo(
            [
                $"CasPaxos:Cluster:Nodes:0={_nodes[0]}", "CasPaxos:Cluster:GrainDirectory=Registers",
                $"CasPaxos:Cluster:ClusterSecrets:0={TestNodes.ClusterSecret}",
            ],
            static silo => silo.UseLocalhostClustering()
                .UseCasPaxosNodes(silo.Configuration.GetSection("CasPaxos:Cluster")));

        Assert.Contains("GrainDirectory = Registers has no effect", Assert.Single(host.Validate()));
    }

    [Fact]
    public async Task A_host_that_waits_for_its_init_ends_normally_when_it_is_told_to_stop()
    {
        var host = Build(0, "first").Built;
        var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        var run = host.RunAsync();
        await UntilListensAsync(0);

        lifetime.StopApplication();
        await run.WaitAsync(TimeSpan.FromMinutes(3));

        Assert.False(lifetime.ApplicationStarted.IsCancellationRequested);
        Assert.False(await ListensAsync(0));
    }

    [Fact]
    public async Task A_foreign_address_is_the_own_one_only_if_what_is_sent_there_arrives_here()
    {
        var own = new IPEndPoint(IPAddress.Loopback, FreePorts.Next());
        using var published = new TcpListener(IPAddress.Loopback, 0);
        published.Start();
        var port = ((IPEndPoint)published.LocalEndpoint).Port;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));

        var isOwn = NodeInitStores.IsForwardedAsync([IPAddress.Loopback], port, own, deadline.Token);
        using var sender = await published.AcceptTcpClientAsync(deadline.Token);
        using var otherNode = new TcpClient();
        await otherNode.ConnectAsync(own);
        await otherNode.GetStream().WriteAsync(new byte[100]);
        var early = await Task.WhenAny(isOwn, Task.Delay(200));
        using var forwarder = new TcpClient();
        await forwarder.ConnectAsync(own);
        await sender.GetStream().CopyToAsync(forwarder.GetStream(), deadline.Token);

        Assert.NotSame(isOwn, early);
        Assert.True(await isOwn);
    }

    private Task UntilListensAsync(int node) => Eventually.HoldsAsync(() => ListensAsync(node));

    private async Task<bool> ListensAsync(int node)
    {
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, new Uri(_nodes[node]).Port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private SettingsHost Build(int node, string data) => SettingsHost.Silo(
        [
            .. _nodes.Select((address, slot) => $"CasPaxos:Cluster:Nodes:{slot}={address}"),
            $"CasPaxos:Cluster:Node={_nodes[node]}",
            $"CasPaxos:Cluster:DataDirectory={_folder.PathOf(data)}",
            $"CasPaxos:Cluster:ClusterSecrets:0={TestNodes.ClusterSecret}",
            "CasPaxos:Cluster:AllowAnyFileSystem=true",
            "CasPaxos:Cluster:AllowSharedServer=true",
            "CasPaxos:StartTimeout=00:03:00",
        ],
        silo => silo.UseCasPaxosCluster(silo.Configuration.GetSection("CasPaxos:Cluster"))
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0));
}
