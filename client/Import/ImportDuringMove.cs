using CasPaxos.Orleans.Direct.Moving;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>
/// Makes an import a copy job of the moves that are under way. In phase Move the table no longer changes, and the
/// import only creates absent registers, as the silos do. At any other stage it would hide or revive states.
/// </summary>
internal sealed class ImportDuringMove(
    IRegisterClient registers, List<MoveRecord> moves, bool dryRun, TimeSpan timeout)
{
    private const string Job = "import-adonet";

    /// <summary>True if the registers have taken over, so that another state in a register is newer.</summary>
    public bool IsMoving => moves.Count > 0;

    /// <exception cref="CommandFailedException">A move does not allow the import.</exception>
    public static async Task<ImportDuringMove> FindAsync(
        CommandContext context, IRegisterClient registers, string? serviceId, ImportSettings settings)
    {
        var all = (await MoveInCommand.ReadAsync(registers, serviceId, context.Token)).Select(static one => one.Record)
            .Where(move => move.Subject.KeyPrefix == settings.KeyPrefix).ToList();
        var problem = all switch
        {
            [] => null,
            _ when serviceId is null => "Grain states are moving in, or have moved in. Name their --service-id.",
            _ when settings.Overwrite => "Grains have written to the registers, and --overwrite would lose that.",
            _ when settings.DryRun => null,
            _ when all.Find(static move => move.Stage == MoveStage.Prepared) is { } early =>
                $"Silos still write to the source of {early.Subject}, so the import would copy outdated states. " +
                "Roll out phase Move first.",
            _ when all.Find(static move => move.Stage == MoveStage.Ended) is { } ended =>
                $"The move of {ended.Subject} has ended. The import would bring back states that were deleted since.",
            _ => null,
        };
        return problem is null
            ? new(registers, all, settings.DryRun, context.Settings.Timeout)
            : throw new CommandFailedException(ExitCodes.Refused, problem);
    }

    /// <summary>Records the counts in each move, since a row does not say which storage it belongs to.</summary>
    /// <param name="import">The import.</param>
    /// <param name="failed">The number of rows that are left.</param>
    /// <param name="finished">True if all rows were read.</param>
    public async Task ReportAsync(StateImport import, long failed, bool finished)
    {
        var counts = new CopyCounts(
            import.Count(RowResult.Created),
            import.Count(RowResult.Same),
            import.Count(RowResult.Cleared),
            failed,
            finished,
            registers.Time.GetUtcNow());
        foreach (var move in dryRun ? [] : moves)
        {
            await MoveRecord.UpdateAsync(
                registers,
                move.Subject.Key,
                record => record is null ? null : record with { Copies = record.Copies.SetItem(Job, counts) },
                timeout,
                CancellationToken.None);
        }
    }
}
