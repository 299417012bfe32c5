using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>The operations of <see cref="CasPaxosAdmin"/> on whole files.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="keyFile">Encrypts a backup whose request names no key file.</param>
internal sealed class BackupAdmin(RegisterClient registers, string? keyFile = null)
{
    private const int ProblemsMax = 1000;

    /// <summary>Explains why a backup of one moment has not begun.</summary>
    public static AdminException Explain(CutException impossible, string option) => new(
        impossible.Problem is CutProblem.TooFewStores or CutProblem.TooSlow
            ? AdminFailure.Unavailable
            : AdminFailure.Refused,
        $"Nothing was written, because the backup cannot be a consistent snapshot. {impossible.Message}\n" +
        $"Without {option}, the file is a non-atomic export.");

    public async Task<BackupResult> BackupAsync(string path, BackupRequest request, CancellationToken stop)
    {
        var keys = BackupInput.ReadKeys(request.KeyFile ?? keyFile);
        var mode = request.RequireOneMoment ? BackupMode.OneMoment : BackupMode.Best;
        var pace = request.ToPace(Backup.RateDefault);
        var backup = new Backup(registers, mode, pace, request.Note) { MayBeResumed = true };
        var header = await Exporter.DescribeAsync(registers, ExportKind.Backup, prefix: "", stop);
        using var file = new ExportFile(path, header, request.Resume, keys);
        try
        {
            header = await backup.WriteAsync(file.Writer, header, file.Earlier, stop);
        }
        catch (CutException impossible)
        {
            throw Explain(impossible, nameof(request.RequireOneMoment));
        }

        await file.CompleteAsync(stop);
        var (written, unreadable, _) = file.Tally.Trailer;
        return new() { Path = file.FullPath, Moment = header.Moment, Registers = written, Unreadable = unreadable };
    }

    public async Task<RestoreResult> ImportAsync(
        BackupSource source, RestoreRequest request, bool isRestore, CancellationToken stop)
    {
        if (isRestore && request is ImportRequest)
        {
            throw AdminException.Invalid("A restore takes the whole backup. For an ImportRequest, call ImportAsync.");
        }

        var options = FileImport.NewOptions() with
        {
            IsRestore = isRestore,
            Prefix = (request as ImportRequest)?.Prefix ?? "",
            Overwrite = request is ImportRequest { Overwrite: true },
            DryRun = request.DryRun,
            AcceptLoss = request.AcceptLoss,
            IgnoreFileTime = request.IgnoreFileTime,
        };
        var input = new BackupInput(source, request.Note);
        if (input.IsContinuous)
        {
            var asked = MomentRequest.Of(source.At is { } at ? BackupCatalog.Format(at) : null, options);
            options = options with { Request = asked };
            input.Repetition = await Repetition.ReadAsync(registers, asked, isRestore, stop);
        }

        await using var file = await input.OpenAsync(stop);
        var survey = input.Survey(file, options.Wants, stop);
        options = options with { Later = await input.ReadLaterAsync(survey.Header, options.AcceptLoss, stop) };
        var importer = await FileImport.CheckAsync(registers, file, survey, options, stop);

        // Not Take, which would end the import.
        var problems = await FileImport.RunAsync(registers, importer, options, request.ToPace(), stop)
            .Where(static (_, index) => index < ProblemsMax).Select(Describe).ToListAsync(stop);
        var counts = importer.Summary.Counts;
        return new()
        {
            Created = counts[ImportResult.Created],
            Overwritten = counts[ImportResult.Overwritten],
            Unchanged = counts[ImportResult.Unchanged] + counts[ImportResult.Fenced],
            Failed = importer.Summary.Problems,
            Problems = [.. FileImport.ListWarnings(importer.Summary), .. problems],
        };
    }

    private static string Describe(ImportProblem problem) => problem.Result == ImportResult.Conflict
        ? $"'{problem.Key}' keeps another value."
        : $"The backup has no complete value of '{problem.Key}'.";
}
