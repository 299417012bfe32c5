using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Console.Tests;

public sealed class AdminGrowthTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_program_grows_a_cluster_and_drains_it_again()
    {
        await using var nodes = new GrowingNodes(6);
        await nodes.CreateAsync(3);
        await Task.WhenAll(nodes.RunAsync("put kept apples"), nodes.StartAsync(6));
        var addresses = nodes.Addresses.Select(static address => new Uri(address)).ToList();
        using var cluster = await TestNodes.OpenAsync(addresses[..3]);
        var admin = new CasPaxosAdmin(cluster, "default", new() { Timeout = TimeSpan.FromMinutes(1) });

        Assert.Contains("Use 3 or 6", await nodes.RunAsync("cluster grow --to 5", exitCode: 2));
        Assert.Contains("would have 6", (await admin.GrowAsync(6, new() { DryRun = true })).Plan[0]);
        Assert.Equal(6, (await admin.GrowAsync(6)).Members);
        Assert.Contains("would give its share away", await nodes.RunAsync("cluster drain --team 1 --dry-run"));
        var drained = await admin.DrainAsync(addresses[3..]);

        Assert.Equal(3, drained.Members);
        Assert.Equal(nodes.Addresses.Skip(3).Order(), drained.Removable.Order());
        Assert.Contains("may be removed", await nodes.RunAsync($"cluster drain {nodes.Addresses[3]}"));
        Assert.Empty((await admin.CancelDrainAsync()).Removable);
        Assert.Contains("apples", await nodes.RunAsync("get kept"));
    }
}
