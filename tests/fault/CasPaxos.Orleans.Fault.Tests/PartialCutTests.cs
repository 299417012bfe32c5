using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Two nodes cannot reach each other, and both can reach the third.</summary>
[Trait("Category", "Slow")]
public sealed class PartialCutTests
{
    [Fact]
    public async Task Both_sides_of_a_cut_write_after_the_node_between_them_has_restarted()
    {
        var skipReason = await SiloNetwork.SkipReasonAsync();
        Skip.For(skipReason);
        await using var network = await SiloNetwork.CreateAsync(3);
        await using var cluster = await SiloProcessCluster.StartNodesAsync(new SiloProcessClusterOptions
        {
            // Nobody is evicted, so the cut stays a cut between two active silos.
            Settings = new Dictionary<string, string> { ["Silo:ProbeTimeout"] = "00:01:00" },
            SettingsOf = network.SettingsOf,
            LauncherOf = network.LauncherOf,
            NodeAddressOf = node => new Uri($"http://{network.AddressOf(node)}:7070"),
        });
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster, 0, 1);
        cluster.Silos[2].Terminate();
        await cluster.Silos[2].WaitForExitAsync(TimeSpan.FromMinutes(3));
        await WriteOnBothSidesAsync(); // This would give slot 2 an acceptor on one of the others.

        await network.CutAsync(0, 1);
        cluster.Silos[2].Start();
        await cluster.Silos[2].WaitUntilReadyAsync();

        await WriteOnBothSidesAsync();

        Task WriteOnBothSidesAsync() => Task.WhenAll(clients.Registers.Select((registers, side) =>
            Eventually.ReachedAsync(
                () => registers.PutAsync(new RegisterKey($"side/{side}"), new byte[1]),
                outcome => outcome is Outcome.Applied)));
    }
}
