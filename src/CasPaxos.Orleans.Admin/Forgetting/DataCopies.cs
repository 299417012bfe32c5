using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>The places that forgetting a grain does not reach, and that may hold its data.</summary>
/// <param name="Places">A sentence for each.</param>
/// <param name="Continuous">Null if the cluster has never had a continuous backup.</param>
internal sealed record DataCopies(IReadOnlyList<string> Places, BackupRetention? Continuous)
{
    /// <summary>The cluster cannot know whether these exist.</summary>
    private static readonly string[] Unseen =
    [
        "Backup files keep the data until they are deleted. So do other undo files, and the files of export, salvage " +
            "and 'sql --save'.",
        "Views, projections and mirrors keep its rows until they have caught up, and forever if they no longer run.",
        "Former nodes, snapshots of disks, other grains, your own registers and logs, and other clusters and " +
            "providers may have it too. See 'What remains' in docs/forgetting.md.",
    ];

    /// <param name="registers">The cluster.</param>
    /// <param name="grain">The grain; null if it is not clear.</param>
    /// <param name="stop">Stops the work.</param>
    public static async Task<DataCopies> FindAsync(
        RegisterClient registers, SelectedGrain? grain, CancellationToken stop)
    {
        var continuous = await BackupRetention.ReadAsync(registers, stop);
        List<string> places = continuous is null ? [] : [$"{continuous}"];
        if ((await new SystemRecord<Schedule>(registers, "backup").ReadAsync(stop)).Value is { } schedule)
        {
            places.Add(
                "The scheduled backups in the BackupDirectory of the silos hold the data, until each folder has " +
                "BackupsKept newer ones." +
                (schedule.Good is { } good ? $" The latest is {good.File}, by the silo {good.Silo}." : ""));
        }

        if (grain is not null)
        {
            places.AddRange(
                from file in await UndoFiles.FindAsync(registers, grain, stop)
                select $"The undo file {file.Path} on {file.Machine} may hold the data, unless it was deleted.");
            places.AddRange(await FindLogsAsync(registers, grain.Service, stop));
        }

        return new([.. places, .. Unseen], continuous);
    }

    /// <summary>Only the application can tell whose data an event or a job has.</summary>
    private static async Task<List<string>> FindLogsAsync(
        RegisterClient registers, string service, CancellationToken stop)
    {
        var (places, escaped) = (new List<string>(), Uri.EscapeDataString(service));
        if (await HasLogsAsync($"{ProviderName.AllQueues}{escaped}/"))
        {
            places.Add("The queues of streams keep its events for RetentionAge, and its subscriptions stay.");
        }

        if (await HasLogsAsync($"{ProviderName.AllLetters}{escaped}/"))
        {
            places.Add("The dead letters of streams may have its events, until they are deleted.");
        }

        foreach (var folder in (await new StoredGrains(registers).ReadServiceAsync(service, [], stop)).Journals)
        {
            if (await HasLogsAsync(folder[LogKeys.Prefix.Length..] + GrainKeys.JobShards))
            {
                places.Add("Its durable jobs keep their metadata until their shard has ended, and will still run.");
                break;
            }
        }

        return places;

        ValueTask<bool> HasLogsAsync(string prefix) => registers
            .ListReadableAsync(new ListQuery(LogKeys.PrefixOf(prefix)) { Limit = 1 }, static _ => { }, stop)
            .AnyAsync(stop);
    }

    /// <summary>The part of the silos' record of scheduled backups that matters here.</summary>
    private sealed record Schedule(LatestBackup? Good = null);

    private sealed record LatestBackup(string Silo, string File);
}
