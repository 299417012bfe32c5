using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static CasPaxos.Client.Tests.TestNode;

namespace CasPaxos.Client.Tests;

/// <summary>An init that names fewer nodes than their settings list needs the consent of the operator.</summary>
public sealed class PartialInitTests : IDisposable
{
    private const string OneCopy = "only one copy";

    private readonly TestScope _scope = new();
    private readonly RecordingLogger _log = new();
    private readonly List<IHost> _hosts = [];

    // They stop together, because the last one would wait for a quorum.
    public PartialInitTests() =>
        _scope.AddClient(_hosts, static hosts => Task.WhenAll(hosts.Select(static host => host.StopAsync())));

    public void Dispose() => _scope.Dispose();

    [Fact]
    public async Task One_of_three_nodes_is_refused_without_consent_and_then_everything_says_that_there_is_one_copy()
    {
        var nodes = Addresses(3);
        var host = Build(nodes[0], nodes);
        var started = host.StartAsync();

        var refused = await TryAsync(nodes[0], "init", "--wait", "600");
        var made = await RunAsync(nodes[0], "init", "--wait", "600", "--accept-risk");
        await started;

        Assert.Equal(ExitCodes.Refused, refused.ExitCode);
        Assert.Contains($"--direct {string.Join(',', nodes)}.", refused.Errors);
        Assert.Equal(
            [
                $"Replica 0: {nodes[0]}",
                "Warning: It takes three replicas to survive the loss of one. 'caspaxos cluster add' adds a replica.",
                "",
            ],
            made.Text.Split('\n')[1..]);
        Assert.Matches($"{OneCopy}.*caspaxos cluster add --with", made.Errors);
        Assert.All(nodes[1..], node => Assert.Contains(
            _log.Messages, message => message.Contains(OneCopy) && message.Contains($"cluster add --with {node}'")));
        Assert.DoesNotContain(_log.Messages, static message => message.Contains("Remove it from the options."));
        Assert.Equal(HealthStatus.Degraded, (await WaitForHealthAsync(host, OneCopy)).Status);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_cluster_is_healthy_once_the_other_two_are_added_as_advised()
    {
        var nodes = Addresses(3);
        var hosts = Array.ConvertAll(nodes, node => Build(node, nodes));
        var started = Array.ConvertAll(hosts, static host => host.StartAsync());
        await RunAsync(nodes[0], "init", "--wait", "600", "--accept-risk");
        await started[0];

        await RunAsync(nodes[0], "cluster", "add", "--with", nodes[1]);
        await started[1];
        Assert.Equal(HealthStatus.Degraded, (await WaitForHealthAsync(hosts[0], "only two replicas")).Status);

        await RunAsync(nodes[0], "cluster", "add", "--with", nodes[2]);
        await started[2];
        Assert.Equal(HealthStatus.Healthy, (await WaitForHealthAsync(hosts[0], "All replicas serve")).Status);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_whose_settings_list_only_itself_is_healthy()
    {
        var nodes = Addresses(1);
        var host = Build(nodes[0], nodes);
        var started = host.StartAsync();

        await RunAsync(nodes[0], "init", "--wait", "600");
        await started;

        Assert.Equal(HealthStatus.Healthy, (await WaitForHealthAsync(host, "All replicas serve")).Status);
        Assert.DoesNotContain(_log.Messages, static message => message.Contains(OneCopy));
    }

    private static Task<CliResult> TryAsync(string node, params string[] arguments) =>
        TestNode.RunAsync(ClusterSecret, [.. arguments, "--direct", node, "--allow-shared-server"]);

    private static async Task<CliResult> RunAsync(string node, params string[] arguments)
    {
        var result = await TryAsync(node, arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result;
    }

    private static Task<HealthReportEntry> WaitForHealthAsync(IHost host, string text) => Eventually.ReachedAsync(
        async () => (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync())
            .Entries["caspaxos-ready"],
        entry => entry.Status != HealthStatus.Unhealthy && entry.Description?.Contains(text) == true);

    private string[] Addresses(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => $"http://127.0.0.1:{_scope.NextPort()}")];

    private IHost Build(string node, string[] nodes)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_log).SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddHealthChecks().AddCasPaxos();
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, _scope.NextPort(), gatewayPort: 0)
            .UseTestNode(node, _scope.PathOf($"{Array.IndexOf(nodes, node)}"), nodes));
        _hosts.Add(_scope.AddSilo(builder.Build()));
        return _hosts[^1];
    }
}
