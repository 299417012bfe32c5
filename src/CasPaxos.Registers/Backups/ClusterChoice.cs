using System.Runtime.CompilerServices;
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
    /// <summary>The latest cluster took the place of these on purpose, as far as their registers show.</summary>
    private readonly HashSet<string> _superseded = [];

    /// <summary>Keys of running processes. Even a cluster that was initialised by mistake has them.</summary>
    public static IReadOnlyList<string> OfProcesses { get; } =
        ["membership/", "directory/", "coordination/sessions/", "coordination/locks/"];

    /// <summary>Names the clusters that were passed over although no restore leads from them; null for none.</summary>
    public string? Warning => _superseded.Count == 0 ? null
        : $"This is the latest cluster in {place}. It was not restored from " +
            $"{string.Join(" or ", _superseded.Order(StringComparer.Ordinal).Select(static one => one.TrimEnd('/')))}" +
            ", which wrote there before. To use an earlier one, add its id to the place.";

    private List<ChainFolder> Begun => folders.FindAll(one => one.Restorable.Count > 0 && !(FirstOf(one) > time));

    private ChainFolder? Own => Begun.Find(folder => own is { } id && NameOf(folder) == ChainFile.FolderOf(id));

    /// <summary>Maps the folder of each restored cluster to that of its origin, if the choice depends on it.</summary>
    public async Task<Dictionary<string, string>> ReadOriginsAsync(ChainStore store, CancellationToken stop)
    {
        var origins = new Dictionary<string, string>();
        foreach (var folder in Own is null ? Begun.Except(folders.Take(1)) : [])
        {
            if (await ReadRecordsAsync(store, folder, stop).Select(RestoreState.FindOrigin)
                .FirstOrDefaultAsync(static one => one is not null, stop) is { } origin)
            {
                origins[NameOf(folder)] = ChainFile.FolderOf(origin);
            }
        }

        return origins;
    }

    /// <summary>Compares registers if no restore leads from an earlier cluster to the latest one.</summary>
    public async Task CompareAsync(ChainStore store, Dictionary<string, string> origins, CancellationToken stop)
    {
        if (Own is not null || Begun.MaxBy(FirstOf) is not { } chosen || time > LastOf(chosen) || HasRival(chosen))
        {
            return;
        }

        foreach (var earlier in ListUnrelated(chosen, origins))
        {
            try
            {
                if (await SupersedesAsync(store, chosen, earlier, stop))
                {
                    _superseded.Add(NameOf(earlier));
                }
            }
            catch (Exception failure) when (IsUnreadable(failure))
            {
                // The doubt stays, so the operator is asked to choose.
            }
        }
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

    private static bool IsUnreadable(Exception failure) => failure is InvalidDataException or FormatException;

    private static IEnumerable<ExportLine> ListLasting(ChainReader reader, CancellationToken stop) =>
        reader.Lines.Where(line =>
        {
            stop.ThrowIfCancellationRequested();
            return !line.IsOfPart && !OfProcesses.Any(one => line.Key!.StartsWith(one, StringComparison.Ordinal));
        });

    /// <summary>Reads the history at the time, and at the beginning, since it keeps only its latest events.</summary>
    private async IAsyncEnumerable<ConfigurationRecord> ReadRecordsAsync(
        ChainStore store, ChainFolder folder, [EnumeratorCancellation] CancellationToken stop)
    {
        foreach (var file in new[] { folder.Restorable.Last(one => !(one.Moment > time)), folder.Restorable[0] })
        {
            ConfigurationRecord? record = null;
            try
            {
                using var reader = await ChainReader.OpenAsync(store, [file], new Pace(TimeProvider.System), stop);
                record = reader.Header.Configuration?.GetRawText() is { } json
                    ? ConfigurationCodec.Decode(Encoding.UTF8.GetBytes(json))
                    : null;
            }
            catch (Exception failure) when (IsUnreadable(failure))
            {
                // Its origin stays unknown.
            }

            if (record is not null)
            {
                yield return record;
            }
        }
    }

    /// <summary>
    /// True if the latest cluster has over half of the earlier one's registers, or if that had none. Without an import,
    /// their values must be the same, because grains that find no state write new ones under the old keys.
    /// </summary>
    private async Task<bool> SupersedesAsync(
        ChainStore store, ChainFolder latest, ChainFolder earlier, CancellationToken stop)
    {
        if (!earlier.CanRestore(earlier.Files[^1].Id))
        {
            return false;
        }

        var isImported = await ReadRecordsAsync(store, latest, stop).SelectMany(RestoreState.ListSources)
            .AnyAsync(source => ChainFile.FolderOf(source) == NameOf(earlier), stop);
        using var before = await OpenAsync(earlier, earlier.Files[^1]);
        using var after = await OpenAsync(latest, latest.Restorable.Last(one => !(one.Moment > time)));
        using var present = ListLasting(after, stop).GetEnumerator();
        var (hasNext, count, kept) = (present.MoveNext(), 0L, 0L);
        foreach (var line in ListLasting(before, stop))
        {
            while (hasNext && new RegisterKey(present.Current.Key!) < new RegisterKey(line.Key!))
            {
                hasNext = present.MoveNext();
            }

            count++;
            kept += hasNext && present.Current.Key == line.Key && (isImported || IsSame(present.Current, line)) ? 1 : 0;
        }

        if (count > 0)
        {
            return 2 * kept > count;
        }

        using var first = await OpenAsync(earlier, earlier.Restorable[0]);
        return !ListLasting(first, stop).Any();

        Task<ChainReader> OpenAsync(ChainFolder folder, ChainFile file) =>
            ChainReader.OpenAsync(store, folder.ChainOf(file.Id), new Pace(TimeProvider.System), stop);

        static bool IsSame(ExportLine one, ExportLine other) =>
            one.Value is { } left && other.Value is { } right && left.Span.SequenceEqual(right.Span);
    }

    private List<ChainFolder> ListOthers(ChainFolder chosen) =>
        folders.FindAll(other => other != chosen && !(StartOf(other) > time));

    private bool HasRival(ChainFolder chosen) => ListOthers(chosen).Exists(other => LastOf(other) > StartOf(chosen));

    private List<ChainFolder> ListUnrelated(ChainFolder chosen, Dictionary<string, string> origins)
    {
        var ancestors = new HashSet<string>();
        var name = NameOf(chosen);
        while (name is not null && ancestors.Add(name))
        {
            name = origins.GetValueOrDefault(name);
        }

        return ListOthers(chosen).FindAll(other => !ancestors.Contains(NameOf(other)));
    }

    private string? FindDoubt(ChainFolder chosen, Dictionary<string, string> origins) =>
        HasRival(chosen) ? $"Several clusters may have written to {place} at that time."
        : ListUnrelated(chosen, origins).Find(other => !_superseded.Contains(NameOf(other))) is { } lost
            ? $"Several clusters have written to {place}. Nothing shows that the latest one was restored from " +
                $"{NameOf(lost).TrimEnd('/')}, so it may lack the data of that cluster."
        : null;

    private string Describe() => string.Join(' ', folders.Select(static folder =>
        $"The backup{(NameOf(folder) is [_, ..] name ? $" of cluster {name[..^1]}" : "")} has " +
        (folder.NewestChain is [var first, ..] ? $"a base of {first.Bytes:N0} bytes" : "lost its base") +
        $", and reaches from {BackupCatalog.Format(FirstOf(folder))} to {BackupCatalog.Format(LastOf(folder))}."));
}
