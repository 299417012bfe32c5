using System.Globalization;
using CasPaxos.Increments;

namespace CasPaxos.Registers.Backups;

/// <summary>Moments of one cluster that follow each other without a long pause.</summary>
internal sealed record BackupRange(string Cluster, DateTimeOffset From, DateTimeOffset To, int Moments)
{
    public static BackupRange Of(ChainFile file) => new(file.Folder.TrimEnd('/'), file.Moment, file.Moment, Moments: 1);
}

/// <summary>The files that restore a moment, and what an operator should know about them.</summary>
internal sealed record BackupChoice(IReadOnlyList<ChainFile> Chain, IReadOnlyList<string> Warnings)
{
    public DateTimeOffset Moment => Chain[^1].Moment;
}

/// <summary>What the files in one place can restore. The place may have the folders of several clusters.</summary>
internal sealed class BackupCatalog(BackupPlace place, IEnumerable<ChainFile> files)
{
    /// <summary>A pause is long if it has so many of the usual ones.</summary>
    private const int GapFactor = 5;

    private static readonly TimeSpan GapMin = TimeSpan.FromSeconds(30);

    /// <summary>The clusters, in the order in which their files begin.</summary>
    public IReadOnlyList<ChainFolder> Folders { get; } =
    [
        .. files.GroupBy(static file => file.Folder).Select(static same => new ChainFolder(same))
            .OrderBy(static folder => folder.Files[0].Moment),
    ];

    public IEnumerable<BackupRange> Ranges => Folders.SelectMany(RangesOf);

    /// <summary>The files that cannot be restored, because an earlier one is missing.</summary>
    public IEnumerable<ChainFile> Orphans =>
        Folders.SelectMany(static folder => folder.Files.Where(file => !folder.CanRestore(file.Id)));

    /// <summary>Writes a moment so that it can be given as a time again.</summary>
    public static string Format(DateTimeOffset moment) =>
        moment.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Chooses the last moment up to a time.</summary>
    /// <param name="time">Null for the newest moment.</param>
    /// <param name="own">The cluster whose backup comes first if it has that time; null for none.</param>
    /// <exception cref="ArgumentException">No moment fits, or the choice of the cluster is not clear.</exception>
    public BackupChoice Choose(DateTimeOffset? time, Guid? own = null)
    {
        var folder = ChooseFolder(time, own);
        var chosen = time is null
            ? folder.Restorable[^1]
            : folder.Restorable.Where(file => file.Moment <= time).MaxBy(static file => (file.Moment, file.Number))!;
        if (folder.Files.LastOrDefault(file => file.Number > chosen.Number && !(file.Moment > time)
            && file.Moment > chosen.Moment) is { } orphan)
        {
            throw new ArgumentException(
                $"The moment {Format(orphan.Moment)} cannot be restored, because an earlier file is missing. Bring " +
                $"that file back, or choose the last whole moment before it, {Format(chosen.Moment)}.");
        }

        var warnings = new List<string>();
        if (own is { } id && chosen.Folder is not "" && chosen.Folder != ChainFile.FolderOf(id))
        {
            warnings.Add($"This moment is from another cluster, {chosen.Folder[..^1]}.");
        }

        if (time - chosen.Moment > GapOf(folder))
        {
            warnings.Add($"No backup was made in the {(time - chosen.Moment)!.Value.TotalMinutes:N0} minutes before.");
        }

        if (folder.Restorable.Any(
            file => file.Number != chosen.Number && (file.Number < chosen.Number) != (file.Moment <= chosen.Moment)))
        {
            warnings.Add("The times of the files are out of order here. The clock of a silo was probably wrong.");
        }

        return new BackupChoice(folder.ChainOf(chosen.Id), warnings);
    }

    private static TimeSpan GapOf(ChainFolder folder)
    {
        var gaps = folder.Restorable.Zip(folder.Restorable.Skip(1), (one, next) => next.Moment - one.Moment).Order()
            .ToList();
        return gaps.Count == 0 || GapFactor * gaps[gaps.Count / 2] < GapMin ? GapMin : GapFactor * gaps[gaps.Count / 2];
    }

    private static IEnumerable<BackupRange> RangesOf(ChainFolder folder)
    {
        var (ranges, gap) = (new List<BackupRange>(), GapOf(folder));
        foreach (var file in folder.Restorable)
        {
            if (ranges is [.., var last] && (file.Moment - last.To).Duration() <= gap)
            {
                ranges[^1] = last with { To = file.Moment, Moments = last.Moments + 1 };
            }
            else
            {
                ranges.Add(BackupRange.Of(file));
            }
        }

        return ranges;
    }

    private static DateTimeOffset FirstOf(ChainFolder folder) => folder.Restorable.Min(static file => file.Moment);

    /// <summary>When its first file is deleted, nothing says since when a cluster has written.</summary>
    private static DateTimeOffset StartOf(ChainFolder folder) =>
        folder.Files[0].Number > 1 ? DateTimeOffset.MinValue : FirstOf(folder);

    private static DateTimeOffset LastOf(ChainFolder folder) => folder.Restorable.Max(static file => file.Moment);

    /// <summary>A copy for staging may write into the same place, and must never be taken for its original.</summary>
    private ChainFolder ChooseFolder(DateTimeOffset? time, Guid? own)
    {
        var usable = Folders.Where(static folder => folder.Restorable.Count > 0).ToList();
        var begun = usable.FindAll(folder => !(FirstOf(folder) > time));
        var mine = begun.Find(folder => own is { } id && folder.Files[0].Folder == ChainFile.FolderOf(id));
        var chosen = mine ?? begun.MaxBy(FirstOf);
        if (mine is null && chosen is not null && usable.Exists(
            other => other != chosen && !(StartOf(other) > time) && LastOf(other) > StartOf(chosen)))
        {
            throw new ArgumentException(
                $"Several clusters may have written to {place} at that time. Add the id of the right one to the " +
                $"place, as in {place.ToString().TrimEnd('/')}/ID. {Describe(usable)}");
        }

        return usable.Count == 0 ? throw new ArgumentException(
                $"There is no continuous backup in {place}" +
                (Folders.Count == 0 ? ". Check the place, or name a file." : " whose base still exists."))
            : chosen is null || time > LastOf(chosen)
                ? throw new ArgumentException($"{Format(time!.Value)} cannot be restored. {Describe(usable)}")
            : chosen;
    }

    private static string Describe(List<ChainFolder> folders) => string.Join(' ', folders.Select(folder =>
        $"The backup{(folder.Files[0].Folder is [_, ..] name ? $" of cluster {name[..^1]}" : "")} reaches from " +
        $"{Format(FirstOf(folder))} to {Format(LastOf(folder))}."));
}
