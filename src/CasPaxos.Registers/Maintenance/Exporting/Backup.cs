using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>What a backup must show.</summary>
internal enum BackupMode
{
    /// <summary>One moment if the cluster can give it, and otherwise a listing.</summary>
    Best,

    /// <summary>One moment, or the backup fails.</summary>
    OneMoment,

    /// <summary>Each register at a moment of its own. No store stands still.</summary>
    Listing,
}

/// <summary>
/// Writes all registers of a cluster. A file that names a moment has only lines of that one cut: if the cut is lost,
/// the file begins again.
/// </summary>
/// <param name="registers">The cluster.</param>
/// <param name="mode">What the file must show.</param>
/// <param name="pace">Limits the rate.</param>
/// <param name="warn">Gets a sentence when the file begins again, or does not show one moment.</param>
internal sealed class Backup(RegisterClient registers, BackupMode mode, Pace pace, Action<string> warn)
{
    /// <summary>The registers in a second, unless a rate is given. docs/benchmarks.md has the effect.</summary>
    public const int RateDefault = 3_000;

    /// <summary>A cluster that loses so many cuts in a row would probably lose the next one too.</summary>
    private const int CutsMax = 2;

    /// <summary>True to leave the snapshots after a failure, so that a later run can continue the file.</summary>
    public bool MayBeResumed { get; init; }

    /// <summary>Writes the file to its end.</summary>
    /// <param name="writer">The file.</param>
    /// <param name="described">The result of <see cref="Exporter.DescribeAsync"/>.</param>
    /// <param name="earlier">The header of the lines that the file already has; null if it has none.</param>
    /// <param name="cancellationToken">Stops the backup.</param>
    /// <returns>The header of the file.</returns>
    /// <exception cref="CutException">
    /// One moment is required and impossible, or it was lost in a stream that cannot begin again.
    /// </exception>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public async Task<ExportHeader> WriteAsync(
        ExportWriter writer, ExportHeader described, ExportHeader? earlier, CancellationToken cancellationToken)
    {
        if (!registers.Configuration.IsReadQuorum(ClusterDecisions.FindListing(registers.Configuration)))
        {
            throw new AcceptorUnavailableException(
                $"No backup can be made. {ISlotStore.NoListing}", mayHaveTakenEffect: false);
        }

        var cut = await AttachAsync(earlier, cancellationToken);
        var header = cut is not null || (earlier is { OneMoment: false } && mode != BackupMode.OneMoment)
            ? earlier
            : null;
        if (header is { OneMoment: false } && mode == BackupMode.Best)
        {
            warn("The file was begun as a non-atomic export, not as a snapshot. Leave --resume out to get one.");
        }

        for (var cuts = 1; ; cuts++)
        {
            cut = header is null ? await TakeAsync(cuts, cancellationToken) : cut;
            try
            {
                if (header is null)
                {
                    header = described with
                    {
                        Moment = cut?.Moment,
                        Cut = cut?.Id,
                        Listing = mode == BackupMode.Listing,
                    };
                    await writer.RestartAsync(header, cancellationToken);
                }

                await FinishAsync(writer, cut, cancellationToken);
                return header;
            }
            catch (CutException lost) when (writer.CanRestart && (cuts < CutsMax || mode == BackupMode.Best))
            {
                // This fails without a quorum, and so leaves the file for a later run.
                described = await Exporter.DescribeAsync(registers, ExportKind.Backup, "", cancellationToken);
                warn($"The backup begins again, because its snapshot is lost. {lost.Message}");
                (header, cut!.IsKept) = (null, false);
            }
            finally
            {
                await (cut?.DisposeAsync() ?? ValueTask.CompletedTask);
            }
        }
    }

    private async Task FinishAsync(ExportWriter writer, Cut? cut, CancellationToken cancellationToken)
    {
        cut?.IsKept = MayBeResumed;
        pace.ShareDisksOf(registers);
        var pages = cut is null
            ? Exporter.ReadAsync(registers, prefix: "", writer.Tally.Last, pace, cancellationToken)
            : Exporter.ReadAsync(registers, cut, writer.Tally.LastLine, pace, cancellationToken);
        await writer.FinishAsync(pages, pace, cancellationToken, isOneMoment: cut is not null);
        cut?.IsKept = false;
    }

    /// <returns>The cut of an earlier run; null if the file cannot be continued from one.</returns>
    private async Task<Cut?> AttachAsync(ExportHeader? earlier, CancellationToken cancellationToken)
    {
        if (earlier is { Cut: { } id } && mode != BackupMode.Listing)
        {
            try
            {
                return await Cut.AttachAsync(registers, id, cancellationToken);
            }
            catch (CutException lost)
            {
                warn($"The backup begins again, because its snapshot is lost. {lost.Message}");
            }
        }
        else if (earlier is not null && mode == (earlier.OneMoment ? BackupMode.Listing : BackupMode.OneMoment))
        {
            warn("The backup begins again, because the earlier run has begun the other kind of file.");
        }

        return null;
    }

    /// <returns>Null for a listing.</returns>
    private async Task<Cut?> TakeAsync(int number, CancellationToken cancellationToken)
    {
        try
        {
            return mode == BackupMode.Listing ? null
                : number <= CutsMax ? await Cut.TakeAsync(registers, cancellationToken)
                : throw new CutException(CutProblem.Expired, $"Its snapshots were lost {CutsMax} times.");
        }
        catch (CutException impossible) when (mode == BackupMode.Best)
        {
            warn($"The backup is a non-atomic export, not a consistent snapshot. {impossible.Message}");
            return null;
        }
    }
}
