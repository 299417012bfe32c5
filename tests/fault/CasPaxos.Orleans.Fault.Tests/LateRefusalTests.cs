using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Windows repeats a connection that is refused, and so reports the refusal only after 2 s.</summary>
[Trait("Category", "Slow")]
public sealed class LateRefusalTests
{
    /// <summary>Linux behaves alike if it misses the refusals in the first 1.5 s of each connection.</summary>
    private const string Filter =
        """
        add table ip windows
        add set ip windows known { type inet_service; flags dynamic; timeout 10s; }
        add set ip windows deaf { type inet_service; flags dynamic; timeout 1500ms; }
        add chain ip windows sent { type filter hook output priority 0; }
        add chain ip windows received { type filter hook input priority 0; }
        add rule ip windows sent tcp flags == syn tcp sport != @known add @known { tcp sport } add @deaf { tcp sport }
        add rule ip windows received tcp flags rst tcp dport @deaf drop
        """;

    [Fact]
    public async Task A_crashed_silo_is_evicted_for_its_refusals()
    {
        var skipReason = await SiloNetwork.SkipReasonAsync() ?? (File.Exists("/usr/sbin/nft") ? null : "No nftables.");
        Skip.For(skipReason);
        await using var network = await SiloNetwork.CreateAsync(3);
        await using var cluster = await SiloProcessCluster.StartNodesAsync(new SiloProcessClusterOptions
        {
            SettingsOf = network.SettingsOf,
            LauncherOf = network.LauncherOf,
            NodeAddressOf = node => new Uri($"http://{network.AddressOf(node)}:7070"),
        });
        await cluster.HealAsync();
        await Task.WhenAll(network.FilterAsync(silo: 0, Filter), network.FilterAsync(silo: 1, Filter));

        await cluster.Silos[2].KillAsync();

        var logs = await Eventually.ReachedAsync(
            () => Task.FromResult(cluster.Silos[0].ReadLog() + cluster.Silos[1].ReadLog()),
            static text => text.Contains(" is evicted. ", StringComparison.Ordinal));
        Assert.Contains("is evicted. Its ports refuse connections", logs, StringComparison.Ordinal);
    }
}
