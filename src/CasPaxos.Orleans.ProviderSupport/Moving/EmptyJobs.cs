namespace CasPaxos.Orleans.Moving;

/// <summary>
/// The copy jobs that have found nothing in the source. A wrong state name, wrong ids or a wrong source look like that,
/// so the move ends only if an operator confirms it. In the record, a confirmation is a job without failures, which
/// silos of every release can read. No clock, no I/O.
/// </summary>
internal static class EmptyJobs
{
    /// <summary>Begins the names of the jobs of an import from Orleans' table.</summary>
    public const string ImportPrefix = "import-adonet:";

    private const string Prefix = "confirmed-empty:";

    public static bool IsConfirmation(string job) => job.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Returns the empty jobs of a grain storage that nobody has confirmed.</summary>
    public static IEnumerable<string> Find(MoveRecord record)
    {
        // An import reads the whole table, so any row shows that it has the right table and service.
        var hasImported = record.Copies.Any(
            static job => IsImport(job.Key) && job.Value is not { Copied: 0, Present: 0, Absent: 0, Failed: 0 });
        return
            from job in record.Copies
            where record.Subject.Storage is not null && job.Value is { IsComplete: true, Copied: 0, Present: 0 }
            where !IsConfirmation(job.Key) && !record.Copies.ContainsKey(Prefix + job.Key)
            where !(hasImported && IsImport(job.Key))
            select job.Key;
    }

    /// <summary>The confirmation outlasts further runs, because an application may run its job at each start.</summary>
    public static MoveRecord? Confirm(MoveRecord? record, string job, DateTimeOffset now) =>
        MoveRecord.Report(KeyValuePair.Create(Prefix + job, new CopyCounts(0, 0, 0, 0, Finished: true, now)))(record);

    /// <summary>Removes a job and its confirmation, which must not count as a job that has run.</summary>
    public static MoveRecord? Forget(MoveRecord? record, string job) =>
        RefusedStates.Remove(record, [job, Prefix + job]);

    /// <summary>Says what an operator must do about the first such job; null if there is none.</summary>
    public static string? FindRemedy(MoveRecord record) => Find(record).FirstOrDefault() is { } job
        ? $"The copy job '{job}' has found no state in the source. Check the source, the name of the state and the " +
            "grain ids, and run the job again in phase Move. If the source has no such states, confirm this with " +
            "'caspaxos move-in confirm-empty' and the name of the job."
        : null;

    private static bool IsImport(string job) => job.StartsWith(ImportPrefix, StringComparison.Ordinal);
}
