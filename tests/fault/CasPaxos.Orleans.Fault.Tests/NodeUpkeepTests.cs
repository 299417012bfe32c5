using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Node processes meet small disks, missing volumes and dead teams, and commands are killed.</summary>
[Trait("Category", "Slow")]
public sealed class NodeUpkeepTests
{
    [Fact]
    public async Task A_drain_removes_a_team_that_has_died_during_its_first_hand_over()
    {
        await using var nodes = await CreateAsync(new GrowingNodes(6), members: 3);
        await nodes.RunAsync("cluster auto off");
        await nodes.StartAsync(6);
        await KillAtAsync(nodes, "cluster grow --to 6 --rate 1", "partitions move");
        await Task.WhenAll(nodes.Silos.Skip(3).Select(static silo => silo.KillAsync()));

        var first = await nodes.RunAsync("cluster drain --team 1");
        var repeated = await nodes.RunAsync("cluster drain --team 1");

        Assert.Contains("shard 1 dissolved", first);
        Assert.Matches($"may be removed: .*{nodes.Addresses[3]}", repeated);
        Assert.Equal(100, (await nodes.RunAsync("list --prefix kept/")).Split("kept/").Length - 1);
    }

    [Fact]
    public async Task A_spare_starts_beside_nine_listed_nodes_and_advises_no_init()
    {
        var more = Enumerable.Range(3, 6).ToDictionary(
            static node => $"CasPaxos:Cluster:Nodes:{node}", static _ => $"http://127.0.0.1:{FreePorts.Next()}");
        await using var nodes = new GrowingNodes(4, more);
        await nodes.StartAsync(4);
        await SaysAsync(nodes.Silos[3], "holds no acceptor");
        await nodes.CreateAsync(3);

        await nodes.RunAsync($"cluster replace --slot 2 --with {nodes.Addresses[3]}");
        var repeated = await nodes.RunAsync($"cluster replace --slot 2 --with {nodes.Addresses[3]}");

        Assert.DoesNotMatch("initialise it|--init", nodes.Silos[3].ReadLog());
        Assert.Contains("already made", repeated);
    }

    [Fact]
    public async Task A_change_is_refused_or_waits_while_the_disk_of_the_new_node_lacks_room() // Rule M18
    {
        await using var disk = await NewDiskAsync();
        await using var nodes = await CreateAsync(new GrowingNodes(4), members: 3);
        Directory.CreateSymbolicLink(nodes.DataOf(3), disk.Directory);
        await disk.LeaveAsync(mebibytesLeft: 100);
        await nodes.StartAsync(4);
        await nodes.Silos[3].WaitUntilReadyAsync();
        var replace = $"cluster replace --slot 2 --with {nodes.Addresses[3]}";

        var refused = await nodes.RunAsync(replace, exitCode: 2);
        await disk.EmptyAsync();
        await KillAtAsync(nodes, $"{replace} --rate 1", "copied");
        await disk.LeaveAsync(mebibytesLeft: 30);
        var stopped = await nodes.RunAsync(replace, exitCode: 4);
        await disk.EmptyAsync();
        await nodes.RunAsync($"{replace} --rate 1000");

        Assert.Contains("needs at least 129 MiB", refused);
        Assert.Matches(@"disk of replica 3 .* has (29|30) MiB free", stopped);
    }

    [Fact]
    public async Task An_import_is_refused_or_stops_while_a_disk_lacks_room() // Rule M18
    {
        await using var disk = await NewDiskAsync();
        await using var nodes = new GrowingNodes(1);
        Directory.CreateSymbolicLink(nodes.DataOf(0), disk.Directory);
        await CreateAsync(nodes, members: 1, valueBytes: 20_000);
        var file = $"{nodes.DataOf(0)}.jsonl";
        await nodes.RunAsync($"export {file} --prefix kept/");

        await using var slow = nodes.StartCommand($"import {file} --rate 5");
        await SaysAsync(slow, "imported");
        await disk.LeaveAsync(mebibytesLeft: 30);

        Assert.Equal(5, await slow.WaitForExitAsync());
        Assert.Matches(@"Free some space(.|\n)*repeat the command", slow.ReadLog());
        Assert.Contains("Free some space", await nodes.RunAsync($"import {file}", exitCode: 2));
        await nodes.RunAsync($"import {file} --prefix kept/99");
    }

    [Fact]
    public async Task A_node_whose_volume_is_not_mounted_is_filled_only_with_consent() // Rule M19
    {
        await using var disk = await NewDiskAsync();
        await using var nodes = new GrowingNodes(
            3, new Dictionary<string, string> { ["CasPaxos:Cluster:ReplaceAfter"] = "00:00:05" });
        Directory.CreateSymbolicLink(nodes.DataOf(2), disk.Directory);
        await nodes.CreateAsync(3);
        var node = nodes.Silos[2];
        await SaysAsync(node, "is on the volume at");
        await node.StopAsync();
        await disk.UnmountAsync();

        node.Start();
        await SaysAsync(node, $"had a volume at {disk.Directory}, but it is not mounted");
        var refused = await nodes.RunAsync($"cluster replace --slot 2 --with {nodes.Addresses[2]}", exitCode: 2);

        Assert.Contains("mount the volume", refused);
        Assert.Matches(@"replica 2 +down", await nodes.RunAsync("cluster auto"));
        Assert.False(File.Exists(Path.Combine(disk.Directory, "registers.db")));
        await File.WriteAllTextAsync(Path.Combine(disk.Directory, "no-volume"), "");
        await node.WaitUntilReadyAsync();
    }

    private static async Task<NodeDisk> NewDiskAsync()
    {
        var reason = await NodeDisk.SkipReasonAsync();
        Skip.For(reason);
        return await NodeDisk.CreateAsync();
    }

    private static async Task<GrowingNodes> CreateAsync(GrowingNodes nodes, int members, int valueBytes = 10)
    {
        await nodes.CreateAsync(members);
        var registers = await nodes.ConnectAsync();
        await Task.WhenAll(Enumerable.Range(0, 100).Select(key => Eventually.HoldsAsync(
            async () => await registers.PutAsync(new($"kept/{key}"), new byte[valueBytes]) is Outcome.Applied)));
        return nodes;
    }

    private static Task<string> SaysAsync(SiloProcess process, string text) =>
        Eventually.ReachedAsync(() => Task.FromResult(process.ReadLog()), log => log.Contains(text));

    private static async Task KillAtAsync(GrowingNodes nodes, string command, string text)
    {
        await using var begun = nodes.StartCommand(command);
        await SaysAsync(begun, text);
    }
}
