using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

/// <summary>Processes with default settings are killed, paused and put behind firewalls.</summary>
[Trait("Category", "Slow")]
public sealed class EvictionTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Evicted = "is evicted.";
    private const string Reset = "-j REJECT --reject-with tcp-reset";

    private SiloNetwork? _network;
    private NodeCluster _cluster = null!;

    private string[] Decisions => [.. _cluster.Silos.SelectMany(static silo => silo.ReadLog().Split('\n'))
        .Where(static line => line.Contains("EvictionGuard[", StringComparison.Ordinal))];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            Array.ForEach(Decisions, output.WriteLine);
            await _cluster.DisposeAsync();
        }

        await (_network?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    [Fact]
    public async Task Pauses_and_partial_refusals_evict_nobody_and_a_total_refusal_loses_no_write()
    {
        await StartInNetworkAsync();
        using var client = (await _cluster.ConnectToEachAsync(0))[0];
        var notes = Enumerable.Range(0, 30)
            .Select(key => client.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>($"{key}")).ToList();
        await Task.WhenAll(notes.Select(static note => note.WriteAsync("before")));
        string[][] firewalls =
        [
            [$"--syn {Reset}"], // Only new connections.
            [$"-m multiport --ports {NodeCluster.SiloPort} {Reset}"],
            [$"--dport {_cluster.Nodes[2].Port} {Reset}"],
            [$"-s {_network!.AddressOf(0)} {Reset}"], // Only one observer.
            ["--syn -j DROP", Reset], // Connections break, and new ones meet silence, as with a full backlog.
            ["-j DROP"], // One way.
            [Reset],
        ];

        foreach (var rules in firewalls)
        {
            await FilterAsync(2, rules, seconds: 3);
            await Task.Delay(TimeSpan.FromSeconds(7)); // A probe succeeds, so Orleans counts anew.
        }

        await PauseAsync(seconds: 10, 2);
        await PauseAsync(seconds: 25, 0, 1, 2);
        Assert.DoesNotContain(Decisions, static line => line.Contains(Evicted));

        await FilterAsync(2, [Reset]);
        await WaitForAsync(2, Evicted);
        await Task.WhenAll(notes.Select(static note => ReadsAsync(note, "before")));
        await Task.WhenAll(notes.Select(static note => note.WriteAsync("after")));
        await FilterAsync(2, []);
        await _cluster.Silos[2].WaitForExitAsync();
        await Task.WhenAll(notes.Select(static note => ReadsAsync(note, "after")));
    }

    [Fact]
    public async Task A_crashed_silo_goes_at_once_a_needed_one_stays_and_two_return_at_new_addresses()
    {
        await StartInNetworkAsync();

        await _cluster.Silos[2].KillAsync();
        await WaitForAsync(2, $"{Evicted} Its ports refuse");

        // Of two silos, each has enough votes to evict the other.
        await FilterAsync(1, [$"-m multiport --ports {NodeCluster.SiloPort} {Reset}"]);
        await WaitForAsync(1, "is not evicted. It has missed Orleans' probes (votes: 1).");
        await Task.Delay(TimeSpan.FromSeconds(15));
        Assert.Single(Decisions, static line => line.Contains(Evicted));

        // The old address stays silent, so only the store can prove the death.
        await _cluster.Silos[1].KillAsync();
        await FilterAsync(1, [$"--dport {NodeCluster.SiloPort} -j DROP"]);
        await _cluster.MoveAsync(1, 2);
        await _cluster.WaitUntilReadyAsync(0, 1, 2);
        await WaitForAsync(1, $"{Evicted} A new process has");
    }

    [Fact]
    public async Task A_silo_whose_port_stays_cut_goes_although_its_node_answers()
    {
        await StartInNetworkAsync();
        await Task.Delay(TimeSpan.FromSeconds(5)); // The heartbeat connections open.

        await FilterAsync(2, [$"-m multiport --ports {NodeCluster.SiloPort} -j DROP"]);

        await WaitForAsync(2, $"{Evicted} It has answered no call");
        await _cluster.Silos[2].WaitForExitAsync();
        Assert.Single(Decisions, static line => line.Contains(Evicted));
    }

    [Fact]
    public async Task With_the_limit_of_development_a_breakpoint_evicts_nobody_but_a_crash_does()
    {
        const string AsInAspire = "DOTNET_CasPaxos__Cluster__PauseLimit";
        _cluster = new NodeCluster(more: static _ => new() { [AsInAspire] = "1.00:00:00" });
        _cluster.Start(0, 1, 2);
        await _cluster.InitializeAsync();
        await _cluster.WaitUntilReadyAsync(0, 1, 2);

        await PauseAsync(seconds: 30, 2);
        Assert.DoesNotContain(Decisions, static line => line.Contains(Evicted));

        await _cluster.Silos[2].KillAsync();
        await WaitForAsync(2, $"{Evicted} Its ports refuse");
    }

    [Fact]
    public async Task With_the_limit_of_development_a_starting_silo_does_not_evict_one_at_a_breakpoint()
    {
        _cluster = new NodeCluster(nodes: 1, more: static _ => new() { ["CasPaxos__Cluster__PauseLimit"] = "1d" });
        _cluster.Start(0, 1);
        await _cluster.InitializeAsync();
        await _cluster.WaitUntilReadyAsync(0, 1);

        _cluster.Start(2);
        await PauseAsync(seconds: 115, 1); // Its heartbeat is stale after 90 s.

        Assert.DoesNotContain(Decisions, static line => line.Contains(Evicted));
        await _cluster.WaitUntilReadyAsync(0, 1, 2);
    }

    [Fact]
    public async Task A_lone_survivor_with_a_quorum_needs_no_second_vote()
    {
        _cluster = await NodeCluster.StartAsync(silos: 3, nodes: 1);
        await Task.Delay(TimeSpan.FromSeconds(3)); // The manifests arrive.

        await Task.WhenAll(_cluster.Silos[1].KillAsync(), _cluster.Silos[2].KillAsync());

        await Task.WhenAll(WaitForAsync(1, Evicted), WaitForAsync(2, Evicted));
        Assert.Contains(Decisions, static line => line.Contains($"{Evicted} Its ports refuse connections from silo-0"));
    }

    private static Task ReadsAsync(INoteGrain note, string text) => Eventually.HoldsAsync(async () =>
    {
        try
        {
            Assert.Equal(text, await note.ReadAsync());
            return true;
        }
        catch (Exception failure) when (failure is OrleansException or TimeoutException)
        {
            return false;
        }
    });

    private async Task StartInNetworkAsync()
    {
        var skipReason = File.Exists("/usr/sbin/iptables") ? await SiloNetwork.SkipReasonAsync() : "It needs iptables.";
        Skip.For(skipReason);
        _network = await SiloNetwork.CreateAsync(3);
        _cluster = await NodeCluster.StartAsync(network: _network);
        await Task.Delay(TimeSpan.FromSeconds(3)); // The manifests arrive.
    }

    /// <summary>Replaces the rules for a silo's incoming packets.</summary>
    private Task FilterAsync(int silo, string[] rules, int? seconds = null)
    {
        var iptables = $"{string.Join(' ', _network!.LauncherOf(silo))} iptables";
        string[] script =
        [
            $"{iptables} -F",
            .. rules.Select(rule => $"{iptables} -A INPUT -p tcp {rule}"),
            seconds is null ? "" : $"sleep {seconds}; {iptables} -F",
        ];
        return Processes.RunAsync(Processes.Command("bash", "-ec", string.Join('\n', script)));
    }

    private async Task PauseAsync(int seconds, params int[] silos)
    {
        Array.ForEach(silos, silo => _cluster.Silos[silo].Pause());
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        Array.ForEach(silos, silo => _cluster.Silos[silo].Resume());
        await Task.Delay(TimeSpan.FromSeconds(7));
    }

    private async Task WaitForAsync(int silo, string decision)
    {
        var clock = Stopwatch.StartNew();
        await Eventually.HoldsAsync(() => Task.FromResult(
            Array.Exists(Decisions, line => line.Contains($"Silo silo-{silo} ") && line.Contains(decision))));
        output.WriteLine($"After {clock.Elapsed.TotalSeconds:F1} s: silo {silo} {decision}");
    }
}
