using System.Collections.Concurrent;
using System.Diagnostics;

namespace CasPaxos.Orleans.Chaos;

/// <summary>One number, which was sent once. Times are those of <see cref="Timeline.Now"/>.</summary>
/// <param name="Answered">When it was acknowledged, or when its writer gave up. It may then be stored or not.</param>
internal sealed record Entry(long Number, int Writer, long Sent, long Answered, bool IsAcknowledged);

/// <summary>An undo or a restore. It takes back what happened between a backup and itself.</summary>
/// <param name="Backup">The backup shows a moment in this span.</param>
/// <param name="Change">The data is replaced in this span.</param>
/// <param name="Conflicts">The keys that an import has reported and left as they were.</param>
internal sealed record Rollback(
    (long Began, long Ended) Backup, (long Began, long Ended) Change, bool IsRestore, string[] Conflicts)
{
    public bool MayTakeBack(Entry entry) => entry.Answered > Backup.Began && entry.Sent < Change.Ended;

    /// <param name="grain">
    /// The type and key of the grain that stores the entry, as in its register's key. Null if an import need not take
    /// the entry back, since it deletes no register.
    /// </param>
    public bool TakesBack(Entry entry, string? grain) =>
        entry.IsAcknowledged && entry.Sent > Backup.Ended && entry.Answered < Change.Began
        && (IsRestore || (grain is not null
            && !Conflicts.Any(key => $"{key}/".Contains($"/{grain}/", StringComparison.Ordinal))));
}

/// <summary>The outages and rollbacks of a cluster so far. Only a rollback excuses a loss.</summary>
internal sealed class Timeline
{
    private readonly ConcurrentQueue<(long Began, long Ended)> _outages = [];

    /// <summary>The campaign's own clock, which never jumps.</summary>
    public static long Now => Stopwatch.GetTimestamp();

    public ConcurrentQueue<Rollback> Rollbacks { get; } = [];

    /// <summary>Records that no quorum can write from now on, for at least this time.</summary>
    public void AddOutage(TimeSpan duration) =>
        _outages.Enqueue((Now + Stopwatch.Frequency, Now + ((long)(duration.TotalSeconds - 3) * Stopwatch.Frequency)));

    /// <summary>True if an entry was sent and answered well inside an outage.</summary>
    public bool LackedQuorum(Entry entry) =>
        _outages.Any(outage => entry.Sent > outage.Began && entry.Answered < outage.Ended);

    public bool Keeps(Entry entry) => entry.IsAcknowledged && !Rollbacks.Any(rollback => rollback.MayTakeBack(entry));

    /// <inheritdoc cref="Rollback.TakesBack"/>
    public bool TakesBack(Entry entry, string? grain) => Rollbacks.Any(rollback => rollback.TakesBack(entry, grain));

    /// <summary>
    /// True if the work for a number is done. If it was pending in a backup, it must be done after the restore, which
    /// has taken back its effects.
    /// </summary>
    public bool IsDone(Entry entry, Sighting? seen) => seen is not null && !Rollbacks.Any(rollback =>
        rollback.IsRestore && entry.Answered < rollback.Backup.Began
        && seen.First > rollback.Backup.Ended && seen.Last < rollback.Change.Began);
}

/// <summary>When the campaign first and last heard of a number.</summary>
internal sealed record Sighting(long First, long Last, int Times)
{
    public static Sighting After(Sighting? earlier) =>
        new(earlier?.First ?? Timeline.Now, Timeline.Now, (earlier?.Times ?? 0) + 1);
}

/// <summary>Compares what is stored with what was acknowledged.</summary>
internal static class Ledger
{
    /// <summary>Begins each problem that names acknowledged numbers which are gone.</summary>
    public const string Lost = "lost";

    /// <summary>Returns the problems of one list, in which each writer's numbers must be in order.</summary>
    /// <param name="sent">All entries for this list.</param>
    /// <param name="grain">See <see cref="Rollback.TakesBack"/>.</param>
    public static IEnumerable<string> Judge(
        IReadOnlyList<long> stored, IReadOnlyCollection<Entry> sent, Timeline timeline, string? grain)
    {
        var (present, kept) = (stored.ToHashSet(), sent.Where(timeline.Keeps).ToDictionary(static one => one.Number));
        var reordered = stored.Distinct().Where(kept.ContainsKey).GroupBy(number => kept[number].Writer)
            .SelectMany(static writer => writer.Zip(writer.Skip(1)))
            .Where(static next => next.Second < next.First).Select(static next => next.Second);
        var takenBack = sent.Where(one => timeline.TakesBack(one, grain)).Select(static one => one.Number);
        return
        [
            .. Name(Lost, kept.Keys.Except(present)),
            .. Name("stored twice", stored.CountBy(static one => one).Where(one => one.Value > 1).Select(o => o.Key)),
            .. Name("never sent", present.Except(sent.Select(static one => one.Number))),
            .. Name("not taken back", takenBack.Where(present.Contains)),
            .. Name("reordered", reordered),
        ];
    }

    /// <summary>Returns one problem with the first of these numbers, or none if there are none.</summary>
    public static string[] Name(string problem, IEnumerable<long> numbers) =>
        numbers.Order().ToList() is { Count: > 0 } all
            ? [$"{problem}, {all.Count:N0} in all: {string.Join(' ', all.Take(12))}"]
            : [];
}
