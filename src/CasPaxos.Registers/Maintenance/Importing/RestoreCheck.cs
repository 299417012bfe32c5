using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Backups;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Checks that a cluster is new, or has only a part of the same restore.</summary>
internal sealed class RestoreCheck(RegisterClient registers, ImportOptions options)
{
    private const string Instead = "Restore into a new cluster, or use import.";

    /// <summary>Says why the cluster may not get a file; null if it may.</summary>
    /// <param name="record">The value of the configuration register.</param>
    /// <param name="file">Describes the file.</param>
    /// <param name="name">See <see cref="ImportEvent.Name"/>.</param>
    /// <param name="stop">Stops the check.</param>
    public async Task<string?> FindRefusalAsync(
        ConfigurationRecord record, ExportHeader file, string name, CancellationToken stop)
    {
        if (file.ClusterId == registers.Configuration.ClusterId)
        {
            return $"The file is from this cluster. {Instead}";
        }

        if (RestoreState.ListImports(record).Any(one => one.IsFinished && one.Name == name))
        {
            return $"The file was already restored here. {Instead}";
        }

        var unfinished = RestoreState.ListUnfinished(record, static one => one.IsRestore);
        return unfinished.Exists(one => one.Name == name) || await FindDataAsync(stop) is not { } key
            ? null
            : $"The cluster has already used '{key}'. {(unfinished is [] ? Instead : Explain(unfinished))}";
    }

    private static string Explain(List<ImportEvent> unfinished) =>
        $"{unfinished[0].Event.By} has begun to restore another backup at {unfinished[0].Event.At:u}, of cluster " +
        $"{unfinished[0].Cluster}. To finish that, repeat the command with " +
        (unfinished.Find(static one => one.Moment is not null)?.Moment is { } moment
            ? $"--at {BackupCatalog.Format(moment)} and the same place."
            : "the same file, or with the restore point that it has printed.") +
        " To restore anything else, begin again with empty replicas.";

    /// <summary>Finds a register. A deleted one counts too, because it shows that the cluster is in use.</summary>
    private async Task<RegisterKey?> FindDataAsync(CancellationToken stop)
    {
        for (var query = new ListQuery(""); ;)
        {
            var page = await registers.Lister.ScanAsync(query, registers.Configuration.All, isPatient: false, stop);
            foreach (var rows in page.Rows.Where(
                rows => options.Wants(rows.Key) && rows.Any(static found => !found.Row.AcceptedBallot.IsZero)))
            {
                if (!await IsPlaceholderAsync(rows.Key, stop))
                {
                    return rows.Key;
                }
            }

            if (page.Next is null)
            {
                return null;
            }

            query = query with { After = page.Next };
        }
    }

    private async Task<bool> IsPlaceholderAsync(RegisterKey key, CancellationToken stop) =>
        await registers.GetAsync(key, stop) switch
        {
            Outcome.Applied read => options.IsPlaceholder(key, read.Current),
            Outcome.Unavailable { Unreadable: true } => false,
            var failure => throw registers.ToException(key, failure),
        };
}
