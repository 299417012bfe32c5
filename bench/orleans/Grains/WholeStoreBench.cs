using System.Diagnostics;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Bench;

/// <summary>Times a backup, a replacement and a restore on modelled disks, beside the tools of PostgreSQL.</summary>
internal sealed class WholeStoreBench(Application nodes, Application adoNet, int slowness)
{
    public const string Database = "storage";

    /// <summary>A node keeps the scratch file of a backup for a while, and the replacement would gain by it.</summary>
    private static readonly TimeSpan ScratchAge = TimeSpan.FromSeconds(95);

    /// <summary>Afterwards, the applications are of no further use.</summary>
    public async Task RunAsync(bool onlyReplaces)
    {
        Console.WriteLine("| nodes; PostgreSQL | seconds | ratio | disk operations | disk MB | MB of a silo |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- |");
        if (onlyReplaces)
        {
            await ReplaceAsync();
            return;
        }

        using var folder = new TemporaryFolder("caspaxos-backup-");
        var (file, server) = (folder.PathOf("backup.jsonl"), adoNet.Postgres!);
        var backup = await CommandAsync("backup", file, "--one-moment", "--rate", "10000000");
        var aged = Task.Delay(ScratchAge);
        Print("backup; pg_dump", backup, await TimeAsync(adoNet, () => server.DumpAsync(Database)));
        await aged;
        await ReplaceAsync();
        await nodes.LoseNodesAsync(0, 1, 2);
        var restore = await CommandAsync("restore", file, "--init");
        Print("restore; psql", restore, await TimeAsync(adoNet, () => server.LoadDumpAsync("restored")));
    }

    /// <summary>The figures are those of the busiest disk.</summary>
    private static async Task<Run> TimeAsync(Application application, Func<Task> work)
    {
        var (before, clock) = (application.Disks.ConvertAll(static disk => disk.Work), Stopwatch.StartNew());
        await work();
        return new(
            clock.Elapsed.TotalSeconds,
            application.Disks.Zip(before, static (disk, old) => disk.Work.Operations - old.Operations).Max(),
            application.Disks.Zip(before, static (disk, old) => disk.Work.Bytes - old.Bytes).Max() / 1e6,
            application.WorkingSetBytes / 1e6);
    }

    private static void Print(string title, Run ours, Run peer) => Console.WriteLine(
        $"| {title} | {ours.Seconds:N1}; {peer.Seconds:N1} | {ours.Seconds / peer.Seconds:N2} | " +
        $"{ours.Operations:N0}; {peer.Operations:N0} | {ours.Megabytes:N0}; {peer.Megabytes:N0} | {ours.Memory:N0} |");

    private async Task ReplaceAsync()
    {
        using var standby = await CloudDisk.CreateAsync();
        standby.TurnOn(cacheBytes: null, slowness);
        await adoNet.Postgres!.ExecuteAsync("CHECKPOINT");
        var cloned = await TimeAsync(adoNet, () => adoNet.Postgres.BackUpAsync(standby));
        await nodes.LoseNodesAsync(2);
        var replaced = await CommandAsync("cluster", "replace", "--slot", "2", "--with", nodes.Nodes[2]);
        Print("replacement; pg_basebackup", replaced, cloned);
    }

    private Task<Run> CommandAsync(params string[] words) =>
        TimeAsync(nodes, () => CommandLine.RunAsync(nodes.Nodes, words));

    private sealed record Run(double Seconds, long Operations, double Megabytes, double Memory);
}
