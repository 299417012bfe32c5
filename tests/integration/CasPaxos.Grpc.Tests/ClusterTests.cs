using System.Diagnostics;
using System.Text;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>Registers over nodes that are separate processes.</summary>
public sealed class ClusterTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("caspaxos-grpc-").FullName;
    private readonly List<LoggedProcess> _nodes = [];
    private readonly List<TcpProxy> _proxies = [];
    private IReadOnlyList<Uri> _addresses = [];

    /// <summary>
    /// The answer timeout is long, so that waiting for a silent node would show even on a busy machine.
    /// </summary>
    private static PeerOptions Options { get; } = new()
    {
        Security = TestCluster.WithSecret,
        ConnectTimeout = TimeSpan.FromSeconds(30),
        AnswerTimeout = TimeSpan.FromSeconds(10),
        AllowSharedServer = true,
    };

    public async ValueTask InitializeAsync()
    {
        foreach (var i in Enumerable.Range(0, 3))
        {
            var port = FreePorts.Next();
            var node = new LoggedProcess(
                Path.Combine(_folder, $"{i}.log"),
                ["dotnet", "exec", typeof(NodeProgram).Assembly.Location, $"{port}", TestCluster.Secret]);
            node.Start();
            _nodes.Add(node);
            _proxies.Add(new TcpProxy(port));
        }

        _addresses = [.. _proxies.Select(proxy => TestCluster.AddressOf(proxy.Port))];
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                await GrpcCluster.InitializeAsync(_addresses, TestCluster.Patient, resume: true);
                return true;
            }
            catch (GrpcClusterException)
            {
                return false; // A node does not listen yet.
            }
        });
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }

        foreach (var proxy in _proxies)
        {
            await proxy.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [Trait("Category", "Timing")]
    [InlineData("killed")]
    [InlineData("hanging")]
    [InlineData("cut off")]
    [InlineData("silent on the way")]
    public async Task Operations_go_on_at_once_while_one_of_three_nodes_is(string state)
    {
        using var cluster = await GrpcCluster.OpenAsync(_addresses, Options);
        var client = Client(cluster, TimeSpan.FromMinutes(1));
        var key = new RegisterKey("counter");
        Assert.IsType<Outcome.Applied>(await client.IncrementAsync(key));
        switch (state)
        {
            case "killed":
                await _nodes[1].KillAsync();
                break;
            case "hanging":
                _nodes[1].Pause();
                break;
            case "cut off":
                _proxies[1].Mode = ProxyMode.Refuse;
                break;
            default:
                _proxies[1].Mode = ProxyMode.BlackHole;
                break;
        }

        var waits = new List<TimeSpan>();
        for (var i = 0; i < 100; i++)
        {
            var began = Stopwatch.GetTimestamp();
            var outcome = await client.IncrementAsync(key);
            waits.Add(Stopwatch.GetElapsedTime(began));
            Assert.IsType<Outcome.Applied>(outcome);
        }

        var value = await client.GetAsync(key);

        // If operations waited for the silent node, most of them would take the whole answer timeout.
        Timing.Require(
            waits.Order().ElementAt(waits.Count / 2) < Options.AnswerTimeout / 2,
            string.Join(' ', waits.Select(wait => $"{wait.TotalMilliseconds:F0}")));
        Assert.Equal("101", Encoding.ASCII.GetString(Assert.IsType<Outcome.Applied>(value).Current.Payload.Span));
    }

    [Fact]
    public async Task A_node_that_hung_or_was_cut_off_votes_again_when_it_is_back()
    {
        using var cluster = await GrpcCluster.OpenAsync(_addresses, Options);
        var client = Client(cluster, TimeSpan.FromSeconds(1));
        _nodes[0].Pause();
        _proxies[1].Mode = ProxyMode.Refuse;
        var key = new RegisterKey("key");
        Assert.IsNotType<Outcome.Applied>(await client.IncrementAsync(key));

        _nodes[0].Resume();
        _proxies[1].Mode = ProxyMode.Pass;
        await _nodes[2].KillAsync();

        await Eventually.HoldsAsync(async () => await client.IncrementAsync(key) is Outcome.Applied);
    }

    private static RegisterClient Client(GrpcCluster cluster, TimeSpan timeout) =>
        new(cluster.Configuration, cluster.Acceptors, options: new RegisterClientOptions { Timeout = timeout });

    [Fact]
    public async Task A_cluster_is_opened_while_two_of_its_members_have_one_address()
    {
        await using var nodes = await TestCluster.StartAsync(2);
        using var before = await nodes.OpenAsync();
        var first = before.Configuration;
        await before.Acceptors[0].ConfigureAsync(
            first.BeginChange(new Member(Guid.NewGuid(), first.Members[1].Address)), default);

        using var during = await GrpcCluster.OpenAsync(nodes.Addresses, TestCluster.Patient);

        await Assert.ThrowsAsync<Registers.Acceptors.AcceptorUnavailableException>(
            () => during.Acceptors[2].ConfigureAsync(during.Configuration, default));
    }
}
