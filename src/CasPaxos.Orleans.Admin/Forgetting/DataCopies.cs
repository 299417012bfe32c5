using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>The places that forgetting a grain does not reach, and that may hold its data.</summary>
/// <param name="Places">A sentence for each.</param>
/// <param name="Continuous">Null if the cluster has never had a continuous backup.</param>
internal sealed record DataCopies(IReadOnlyList<string> Places, BackupRetention? Continuous)
{
    private static readonly TimeSpan LogPatience = TimeSpan.FromSeconds(5);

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

        var logs = await new ClusterLogs(registers, LogPatience).ReadAsync(stop);
        if (Array.Exists(logs, static log => log.State is ChangeLogState.On or ChangeLogState.Incomplete))
        {
            places.Add(
                "The change log of each database keeps the keys of the registers, without their values, until a " +
                $"million later writes have followed. To empty it, run '{ClusterLogs.Command} off', and then 'on'.");
        }

        if (grain is not null)
        {
            places.AddRange(
                from file in await UndoFiles.FindAsync(registers, grain, stop)
                select $"The undo file {file.Path} on {file.Machine} may hold the data, unless it was deleted.");
            places.AddRange(await FindLogsAsync(registers, grain.Service, stop));
        }

        if (await FindUnknownAsync(registers, stop) is { } unknown)
        {
            places.Add(
                $"This release does not know the kind of the register '{unknown}', and keeps all such registers. " +
                "If a later release has written them, forget the grain again with that one.");
        }

        return new([.. places, .. Unseen], continuous);
    }

    /// <summary>Returns the first log of a provider that the catalogue lacks. It skips the known kinds.</summary>
    public static async Task<RegisterKey?> FindUnknownAsync(IRegisterClient registers, CancellationToken stop)
    {
        var query = new ListQuery(StoredKinds.Unknown.Prefix) { Limit = 10 };
        while (true)
        {
            var page = await registers.ListAsync(query, stop);
            foreach (var key in page.Registers.Select(one => one.Key).Concat(page.Unreadable.Select(one => one.Key)))
            {
                if (StoredKinds.Of(key.Text) == StoredKinds.Unknown)
                {
                    return key;
                }
            }

            if (page.Next is not { } next)
            {
                return null;
            }

            var kind = StoredKinds.Of(next.Text);
            var end = new RegisterKey($"{kind.Prefix}\U0010FFFF");
            query = query with { After = kind is not ForeignKind && end > next ? end : next };
        }
    }

    /// <summary>Only the application can tell whose data an event or a job has.</summary>
    private static async Task<List<string>> FindLogsAsync(
        RegisterClient registers, string service, CancellationToken stop)
    {
        var places = new List<string>();
        var stored = await new StoredGrains(registers).ReadServiceAsync(service, [], stop);
        foreach (var kind in StoredKinds.All.OfType<SharedKind>())
        {
            if (await kind.ListPrefixes(stored).ToAsyncEnumerable().AnyAsync(HasLogsAsync, stop))
            {
                places.Add(kind.Notice);
            }
        }

        return places;

        ValueTask<bool> HasLogsAsync(string prefix, CancellationToken token)
        {
            var query = new ListQuery(LogKeys.PrefixOf(prefix[LogKeys.Prefix.Length..])) { Limit = 1 };
            return registers.ListReadableAsync(query, static _ => { }, token).AnyAsync(token);
        }
    }

    /// <summary>The part of the silos' record of scheduled backups that matters here.</summary>
    private sealed record Schedule(LatestBackup? Good = null);

    private sealed record LatestBackup(string Silo, string File);
}
