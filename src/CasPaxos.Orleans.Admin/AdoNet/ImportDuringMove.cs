using CasPaxos.Orleans.Moving;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Makes an import a copy job of the moves that are under way. In phase Move the table no longer changes, and the
/// import only creates absent registers, as the silos do. At any other stage it would hide or revive states.
/// </summary>
/// <remarks>
/// Each state is a job of its own, so that the import of one cannot hide the failures of another. So is each choice of
/// some of its classes, until a run takes all of them.
/// </remarks>
internal sealed class ImportDuringMove(
    IRegisterClient registers, List<MoveRecord> moves, bool dryRun, TimeSpan timeout)
{
    private const string Only = " (only ";

    /// <summary>True if the registers have taken over, so that another state in a register is newer.</summary>
    public bool IsMoving => moves.Count > 0;

    /// <summary>
    /// True if these states or the reminders are moving in. The application then runs, and its reminders either stay
    /// in their table, or are copied by the silos.
    /// </summary>
    public bool LeavesReminders { get; private init; }

    /// <param name="registers">The registers.</param>
    /// <param name="serviceId">The service; null for all.</param>
    /// <param name="storages">The storages whose source is the table. A row does not say it.</param>
    /// <param name="settings">The settings of the import.</param>
    /// <param name="timeout">The longest time of each change of a move's record.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <exception cref="AdminException">A move does not allow the import.</exception>
    public static async Task<ImportDuringMove> FindAsync(
        IRegisterClient registers,
        string? serviceId,
        string[] storages,
        ImportSettings settings,
        TimeSpan timeout,
        CancellationToken stop)
    {
        var begun = (await MoveRecord.ListAsync(registers, serviceId, stop)).ConvertAll(static one => one.Record);
        var all = begun.FindAll(move => move.Subject.KeyPrefix == settings.KeyPrefix);
        var names = all.ConvertAll(static move => move.Subject.Storage!);
        var problem = all switch
        {
            _ when storages.Except(names).FirstOrDefault() is { } unknown =>
                $"No storage '{unknown}' with the key prefix '{settings.KeyPrefix}' is moving in. " +
                "'caspaxos move-in status' shows the moves.",
            [] => null,
            _ when serviceId is null => "Grain states are moving in, or have moved in. Name their --service-id.",
            _ when settings.Overwrite => "Grains have written to the registers, and --overwrite would lose that.",
            _ when settings.DryRun => null,
            _ when all.Find(static move => move.Stage == MoveStage.Prepared) is { } early =>
                $"Silos still write to the source of {early.Subject}, so the import would copy outdated states. " +
                "Roll out phase Move first.",
            _ when all.Find(static move => move.Stage == MoveStage.Ended) is { } ended =>
                $"The move of {ended.Subject} has ended. The import would bring back states that were deleted since.",
            [_, _, ..] when storages is [] =>
                $"Several storages are moving in: {string.Join(", ", names)}. Add --storage for each one that has " +
                "its states in this table.",
            _ => null,
        };
        var named = all.FindAll(move => storages is [] || storages.Contains(move.Subject.Storage));
        var leavesReminders = named is [_, ..] || begun.Exists(static move => move.Subject.Storage is null);
        return problem is null
            ? new(registers, named, settings.DryRun, timeout) { LeavesReminders = leavesReminders }
            : throw new AdminException(AdminFailure.Refused, problem);
    }

    /// <summary>The import has no types, so it can neither convert a payload nor prove that it is read whole.</summary>
    /// <exception cref="AdminException">A storage has another serializer than its source.</exception>
    public void RequireSameSerializer(bool isWaived)
    {
        if (!isWaived && moves.Find(static move => move.Converts) is { } other)
        {
            throw new AdminException(
                AdminFailure.Refused,
                $"The serializer of {other.Subject} is not that of its source, and the import copies payloads as " +
                "they are. Copy the states with IGrainStateMover, which converts and checks them. If the serializer " +
                "reads the source's payloads without a loss, add --any-serializer.");
        }
    }

    /// <summary>Records the counts of states in each move.</summary>
    /// <param name="import">The import.</param>
    /// <param name="census">The rows.</param>
    /// <param name="states">The states that it copies, wholly or in part.</param>
    /// <param name="missed">
    /// The states whose unmapped rows have failed. If it copies none of a state's rows, the job of another run stays.
    /// </param>
    /// <param name="finished">True if all rows were read.</param>
    public async Task ReportAsync(
        StateImport import, TableCensus census, List<string> states, List<string> missed, bool finished)
    {
        foreach (var move in dryRun ? [] : moves)
        {
            await MoveRecord.UpdateAsync(registers, move.Subject.Key, Report, timeout, CancellationToken.None);
        }

        MoveRecord? Report(MoveRecord? record)
        {
            if (record is null)
            {
                return null;
            }

            var replaced = states.Where(state => census.FindPart(state) is null).SelectMany(ListJobs);
            var jobs = states.Union(missed.Where(state => !ListJobs(state).Any())).Select(JobOf);
            return record with { Copies = record.Copies.RemoveRange(replaced).SetItems(jobs) };

            IEnumerable<string> ListJobs(string state) => record.Copies.Keys.Where(
                job => job == NameOf(state) || job.StartsWith(NameOf(state) + Only, StringComparison.Ordinal));
        }

        KeyValuePair<string, CopyCounts> JobOf(string state) => new(
            NameOf(state) + (census.FindPart(state) is { } classes ? $"{Only}{classes})" : ""),
            new(
                import.Count(state, RowResult.Created),
                import.Count(state, RowResult.Same),
                import.Count(state, RowResult.Cleared),
                import.Count(state, RowResult.Conflict) + import.Count(state, RowResult.Refused)
                    + (missed.Contains(state) ? import.Count(state, RowResult.Unmapped) : 0),
                finished,
                registers.Time.GetUtcNow()));

        static string NameOf(string state) => EmptyJobs.ImportPrefix + state;
    }
}
