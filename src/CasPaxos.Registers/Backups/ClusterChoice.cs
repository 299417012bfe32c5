using System.Text;
using CasPaxos.Increments;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// Chooses among the clusters that have written to one place. Neither a copy for staging nor a cluster that was
/// initialised by mistake must ever be taken for the original.
/// </summary>
/// <param name="place">For messages.</param>
/// <param name="folders">The clusters.</param>
/// <param name="time">The time to restore; null for the newest moment.</param>
/// <param name="own">The cluster that comes first if it has that time; null for none.</param>
internal sealed class ClusterChoice(BackupPlace place, List<ChainFolder> folders, DateTimeOffset? time, Guid? own)
{
    private List<ChainFolder> Begun => folders.FindAll(one => one.Restorable.Count > 0 && !(FirstOf(one) > time));

    private ChainFolder? Own => Begun.Find(folder => own is { } id && NameOf(folder) == ChainFile.FolderOf(id));

    /// <summary>Maps the folder of each restored cluster to that of its origin, if the choice depends on it.</summary>
    public async Task<Dictionary<string, string>> ReadOriginsAsync(ChainStore store, CancellationToken stop)
    {
        var origins = new Dictionary<string, string>();
        foreach (var folder in Own is null ? Begun.Except(folders.Take(1)) : [])
        {
            var file = folder.Restorable.Last(one => !(one.Moment > time));
            try
            {
                using var reader = await ChainReader.OpenAsync(store, [file], new Pace(TimeProvider.System), stop);
                if (reader.Header.Configuration?.GetRawText() is { } json
                    && RestoreState.FindOrigin(ConfigurationCodec.Decode(Encoding.UTF8.GetBytes(json))) is { } origin)
                {
                    origins[file.Folder] = ChainFile.FolderOf(origin);
                }
            }
            catch (Exception unreadable) when (unreadable is InvalidDataException or FormatException)
            {
                // Its origin stays unknown, so the operator is asked to choose.
            }
        }

        return origins;
    }

    /// <exception cref="ArgumentException">No cluster has the time, or the choice is not clear.</exception>
    public ChainFolder Choose(Dictionary<string, string> origins)
    {
        if (folders.TrueForAll(static folder => folder.Restorable.Count == 0))
        {
            throw new ArgumentException(
                $"There is no continuous backup in {place}" +
                (folders.Count == 0 ? ". Check the place, or name a file." : " whose base still exists."));
        }

        var chosen = Own ?? Begun.MaxBy(FirstOf);
        if (Own is null && chosen is not null && FindDoubt(chosen, origins) is { } doubt)
        {
            throw new ArgumentException(
                $"{doubt} Add the id of the right one to the place, as in {place.ToString().TrimEnd('/')}/ID. " +
                Describe());
        }

        return chosen is null || time > LastOf(chosen)
            ? throw new ArgumentException($"{BackupCatalog.Format(time!.Value)} cannot be restored. {Describe()}")
            : chosen;
    }

    private static string NameOf(ChainFolder folder) => folder.Files[0].Folder;

    /// <summary>A cluster whose base is lost may still be the one that is meant.</summary>
    private static IEnumerable<DateTimeOffset> MomentsOf(ChainFolder folder) =>
        (folder.Restorable.Count > 0 ? folder.Restorable : folder.Files).Select(static file => file.Moment);

    private static DateTimeOffset FirstOf(ChainFolder folder) => MomentsOf(folder).Min();

    private static DateTimeOffset LastOf(ChainFolder folder) => MomentsOf(folder).Max();

    /// <summary>When its first file is deleted, nothing says since when a cluster has written.</summary>
    private static DateTimeOffset StartOf(ChainFolder folder) =>
        folder.Files[0].Number > 1 ? DateTimeOffset.MinValue : FirstOf(folder);

    private string? FindDoubt(ChainFolder chosen, Dictionary<string, string> origins)
    {
        var others = folders.FindAll(other => other != chosen && !(StartOf(other) > time));
        if (others.Exists(other => LastOf(other) > StartOf(chosen)))
        {
            return $"Several clusters may have written to {place} at that time.";
        }

        var ancestors = new HashSet<string>();
        var name = NameOf(chosen);
        while (name is not null && ancestors.Add(name))
        {
            name = origins.GetValueOrDefault(name);
        }

        return others.Find(other => !ancestors.Contains(NameOf(other))) is { } lost
            ? $"Several clusters have written to {place}. Nothing shows that the latest one was restored from " +
                $"{NameOf(lost).TrimEnd('/')}, so it may lack the data of that cluster."
            : null;
    }

    private string Describe() => string.Join(' ', folders.Select(static folder =>
        $"The backup{(NameOf(folder) is [_, ..] name ? $" of cluster {name[..^1]}" : "")} has " +
        (folder.NewestChain is [var first, ..] ? $"a base of {first.Bytes:N0} bytes" : "lost its base") +
        $", and reaches from {BackupCatalog.Format(FirstOf(folder))} to {BackupCatalog.Format(LastOf(folder))}."));
}
