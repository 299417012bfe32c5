using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Bench;

/// <summary>Times a backup, a replacement and a restore on modelled disks, beside the tools of PostgreSQL.</summary>
internal sealed class WholeStoreBench(Application nodes, Application adoNet, int slowness)
{
    public const string Database = "storage";

    private const int Replacements = 3;

    /// <summary>A node keeps the scratch file of a command for a while, and the next one would gain by it.</summary>
    private static readonly TimeSpan ScratchAge = TimeSpan.FromSeconds(95);

    private Task _scratchIsGone = Task.CompletedTask;

    /// <summary>Afterwards, the applications are of no further use.</summary>
    public async Task RunAsync(bool onlyReplaces)
    {
        Console.WriteLine("| nodes; PostgreSQL | seconds | ratio | disk operations | disk MB | MB: silo; command |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- |");
        if (onlyReplaces)
        {
            await ReplaceAsync();
            return;
        }

        using var folder = new TemporaryFolder("caspaxos-backup-");
        var (file, server) = (folder.PathOf("backup.jsonl"), adoNet.Postgres!);
        var backup = await CommandAsync("backup", file, "--one-moment", "--rate", "10000000");
        Print("backup; pg_dump", backup, await TimeAsync(adoNet, () => server.DumpAsync(Database)));
        await ReplaceAsync();
        await nodes.LoseNodesAsync(0, 1, 2);
        var restore = await CommandAsync("restore", file, "--init");
        Print("restore; psql", restore, await TimeAsync(adoNet, () => server.LoadDumpAsync("restored")));
    }

    /// <summary>The figures are those of the busiest disk.</summary>
    private static async Task<Run> TimeAsync(Application application, Func<Task> work)
    {
        var (seconds, operations, megabytes) = await CloudDisk.MeasureAsync(application.Disks, work);
        return new(seconds, operations, megabytes, Memory: "");
    }

    private static void Print(string title, Run ours, Run peer) => Console.WriteLine(
        $"| {title} | {ours.Seconds:N1}; {peer.Seconds:N1} | {ours.Seconds / peer.Seconds:N2} | " +
        $"{ours.Operations:N0}; {peer.Operations:N0} | {ours.Megabytes:N0}; {peer.Megabytes:N0} | {ours.Memory} |");

    private async Task ReplaceAsync()
    {
        for (var turn = 0; turn < Replacements; turn++)
        {
            using var standby = await CloudDisk.CreateAsync();
            standby.TurnOn(cacheBytes: null, slowness);
            await nodes.LoseNodesAsync(2);
            await adoNet.Postgres!.ExecuteAsync("CHECKPOINT");
            var cloned = await TimeAsync(adoNet, () => adoNet.Postgres.BackUpAsync(standby));
            await _scratchIsGone;
            var replaced = await CommandAsync("cluster", "replace", "--slot", SlotIn(turn), "--with", nodes.Nodes[2]);
            Print("replacement; pg_basebackup", replaced, cloned);
        }

        // A new member gets the lowest free number.
        static string SlotIn(int turn) => turn % 2 == 0 ? "2" : "3";
    }

    private async Task<Run> CommandAsync(params string[] words)
    {
        var peak = 0L;
        var run = await TimeAsync(nodes, async () => peak = await CommandLine.RunAsync(nodes.Nodes, words));
        _scratchIsGone = Task.Delay(ScratchAge);
        return run with { Memory = $"{nodes.WorkingSetBytes / 1e6:N0}; {peak / 1e6:N0}" };
    }

    private sealed record Run(double Seconds, long Operations, double Megabytes, string Memory);
}
