using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Shop;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>Times the commands that read all states.</summary>
internal sealed class CommandsBench(ShopCluster shop)
{
    /// <summary>The mirror is closed, but the cluster has event logs too.</summary>
    private const int SomethingRemains = 9;

    public async Task MeasureSqlAsync()
    {
        var backup = await RunAsync("backup", shop.Folder.PathOf("backup.jsonl"), "--rate", "10000000");
        File.Delete(shop.Folder.PathOf("backup.jsonl"));
        var sql = await RunAsync("sql", "select count(distinct state ->> 'City') from states");
        Console.WriteLine($"sql takes {sql:N0} s, which is {sql / backup:N1} times the {backup:N0} s of a backup.");
    }

    /// <summary>Follows docs/back-to-adonet.md, and so ends the shop.</summary>
    public async Task MeasureMirrorAsync()
    {
        await using var postgres = await PostgresServer.StartAsync();
        var database = await ShopCluster.CreateDatabaseAsync(postgres, "back");
        string[] mirror = ["mirror-adonet", "--to", database, "--service-id", ShopCluster.Service];
        var clock = Stopwatch.StartNew();
        await using (var running = Start(mirror))
        {
            while (running.ReadLog() is var log && !log.Contains("Current.", StringComparison.Ordinal))
            {
                await Task.Delay(running.Id is null ? throw new InvalidOperationException(log) : 1000);
            }

            Console.WriteLine($"The mirror is current after {clock.Elapsed.TotalSeconds:N0} s.");
            await running.StopAsync();
        }

        clock.Restart();
        await Task.WhenAll(shop.Nodes.Select((_, node) => shop.StopAsync(node)));
        await using SiloProcess first = StartNode(0), second = StartNode(1), third = StartNode(2);
        await Task.WhenAll(first.WaitUntilReadyAsync(), second.WaitUntilReadyAsync(), third.WaitUntilReadyAsync());
        var final = await RunAsync([.. mirror, "--final"]);
        Console.WriteLine($"The stop takes {clock.Elapsed.TotalSeconds:N0} s, of which --final has {final:N0} s.");
    }

    private SiloProcess StartNode(int node) => SiloProcess.Start(
        SiloProcessCluster.CommonSettings(node).Concat(shop.SettingsOf(node)).ToDictionary(),
        shop.Folder.PathOf($"node-{node}.log"));

    private LoggedProcess Start(string[] arguments)
    {
        var command = new LoggedProcess(
            shop.Folder.PathOf($"{Guid.NewGuid():n}.log"),
            ["dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"), .. arguments],
            new Dictionary<string, string>
            {
                ["CASPAXOS_DIRECT"] = string.Join('|', shop.Nodes.Select(static node => node.OriginalString)),
                ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
                ["CASPAXOS_ALLOW_SHARED_SERVER"] = "true",
            });
        command.Start();
        return command;
    }

    /// <returns>The seconds that the command has taken.</returns>
    private async Task<double> RunAsync(params string[] arguments)
    {
        var clock = Stopwatch.StartNew();
        await using var command = Start(arguments);
        return await command.WaitForExitAsync(TimeSpan.FromHours(1)) is 0 or SomethingRemains
            ? clock.Elapsed.TotalSeconds
            : throw new InvalidOperationException($"{arguments[0]} has failed: {command.ReadLog()}");
    }
}
