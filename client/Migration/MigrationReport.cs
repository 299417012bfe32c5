namespace CasPaxos.Client;

/// <summary>Prints the result of <c>caspaxos migrate</c>.</summary>
internal static class MigrationReport
{
    /// <param name="context">The command.</param>
    /// <param name="databases">All databases that were named.</param>
    /// <param name="migrator">Null if no database had to be migrated.</param>
    /// <param name="warnings">What the operator should know.</param>
    /// <param name="isDryRun">True if nothing was written.</param>
    /// <returns>The exit code.</returns>
    public static int Print(
        CommandContext context,
        IReadOnlyList<MigratedDatabase> databases,
        Migrator? migrator,
        IReadOnlyList<string> warnings,
        bool isDryRun)
    {
        var results = databases.Select(database => migrator?.Counts.GetValueOrDefault(database) is { } counts
            ? new Result(database.Address, isDryRun ? "old" : "migrated", counts.Rows, counts.Damaged,
                counts.GrainsWithReminders)
            : new Result(database.Address, database.Identity is null ? "grain-storage" : "current", 0, 0, 0)).ToList();
        List<string> problems =
        [
            .. results.Where(static result => result.Damaged > 0).Select(static result =>
                $"{result.Address} has rows that hold no record: {result.Damaged:N0}. The other replicas outvote " +
                "them. After the migration, run 'caspaxos verify --repair'."),
            .. migrator?.Problems ?? [],
        ];
        foreach (var warning in warnings)
        {
            context.Printer.Note($"Warning: {warning}");
        }

        var reminders = migrator?.Reminders ?? 0;
        return context.Finish(
            problems.Count == 0 ? ExitCodes.Applied : ExitCodes.Problems,
            new { dryRun = isDryRun, databases = results, reminders, warnings, problems },
            [
                .. results.Select(Describe).Concat(problems),
                migrator is null ? "There is nothing to migrate."
                    : isDryRun ? "Nothing was changed."
                    : $"The migration is complete. Reminders moved: {reminders:N0}. Start the silos of this version.",
            ]);
    }

    private static string Describe(Result result) => $"{result.Address}: " + result.State switch
    {
        "old" =>
            $"format 1. Rows to convert: {result.Rows:N0}. Grains with reminders: {result.GrainsWithReminders:N0}.",
        "migrated" => $"migrated. Rows converted: {result.Rows:N0}.",
        "current" => "has the current format.",
        _ => "is a grain storage. Silos of this version convert its replica themselves.",
    };

    private sealed record Result(string Address, string State, long Rows, long Damaged, long GrainsWithReminders);
}
