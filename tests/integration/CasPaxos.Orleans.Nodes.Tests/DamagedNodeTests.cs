using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>All nodes are killed, and one of them starts again with a bad store.</summary>
[Collection(ClusterTests.Collection)]
public sealed class DamagedNodeTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_intact_nodes_serve_and_name_the_bad_store_and_its_node_says_what_to_do()
    {
        await using var cluster = await NodeCluster.StartAsync();
        await using var other = await NodeCluster.StartAsync(silos: 1, nodes: 1);
        await Task.WhenAll(cluster.Silos.Concat(other.Silos).Select(silo => silo.KillAsync()));
        var log = Path.Combine(cluster.DataOf(0), "registers.db-wal");
        var bytes = await File.ReadAllBytesAsync(log);
        bytes[6000] ^= 1;
        await File.WriteAllBytesAsync(log, bytes);

        await StartBadNodeAsync(cluster, "caspaxos salvage");
        cluster.Start(1, 2);
        await cluster.WaitUntilReadyAsync(1, 2);
        using var client = await cluster.ConnectAsync(1);
        var registers = (GrainRegisterClient)client.Services.GetRequiredService<IRegisterClient>();
        await AssertOnlyOthersServeAsync(registers);
        await Eventually.HoldsAsync(() => Task.FromResult(
            cluster.Silos[1].ReadLog().Contains("Changes that were confirmed are lost", StringComparison.Ordinal)));

        await cluster.Silos[0].KillAsync();
        Directory.Delete(cluster.DataOf(0), recursive: true);
        Directory.Move(other.DataOf(0), cluster.DataOf(0));
        await StartBadNodeAsync(cluster, "is not the store of this node");
        await AssertOnlyOthersServeAsync(registers);

        Assert.DoesNotContain(SiloProgram.Ready, cluster.Silos[0].ReadLog(), StringComparison.Ordinal);
        await client.StopAsync();
    }

    private static async Task StartBadNodeAsync(NodeCluster cluster, string advice)
    {
        cluster.Start(0);
        await Eventually.HoldsAsync(() => Task.FromResult(
            cluster.Silos[0].ReadLog().Contains(advice, StringComparison.Ordinal)));
        Assert.Contains(
            $"replace --replica {cluster.Nodes[0].OriginalString} --with {cluster.Nodes[0].OriginalString}",
            cluster.Silos[0].ReadLog(),
            StringComparison.Ordinal);
    }

    private static async Task AssertOnlyOthersServeAsync(GrainRegisterClient registers)
    {
        await Eventually.HoldsAsync(
            async () => await registers.PutAsync(new RegisterKey("a"), "v"u8.ToArray()) is Outcome.Applied);
        var status = await Eventually.ReachedAsync(
            () => registers.StatusAsync(), status => status.Slots[1].Serves && status.Slots[2].Serves);
        Assert.False(status.Slots[0].Serves);
    }
}
