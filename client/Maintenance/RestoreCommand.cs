using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>The commands that write the registers of a file into a cluster: import and restore.</summary>
internal static class RestoreCommand
{
    public const int ValueBytesMost = AdminCluster.ValueBytesMost;

    private static readonly Option<bool> Init = new("--init")
    {
        Description = "First makes a new cluster of the empty replicas, in place of init. Name all of them with " +
            "--direct. Silos wait from then on until the restore is complete.",
    };

    private static readonly Option<int> ValueBytesMax = new("--value-bytes-max")
    {
        Description = "Refuses a file with a larger value in one piece.",
        HelpName = "BYTES",
        DefaultValueFactory = static _ => ValueBytesMost,
    };

    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Checks the file, and reports what would happen. Changes nothing.",
    };

    private static readonly Option<bool> Overwrite = new("--overwrite")
    {
        Description = "Overwrites registers that have another value, and brings removed fences back. Later changes " +
            "are then lost.",
    };

    private static readonly Option<bool> AcceptLoss = new("--accept-loss")
    {
        Description = "Accepts a file of salvage, which may lack acknowledged changes, and a file that does not show " +
            "how one of Orleans' transactions has ended, or that is older than the known erasures. A restore also " +
            "needs it for a non-atomic export.",
    };

    private static readonly Option<bool> IgnoreFileTime = new("--ignore-file-time")
    {
        Description = "Accepts a file from the future. Use it only if the clock of this machine is right.",
    };

    public static Command Import() => CommandLineProgram.Of(
        "import",
        "Creates the registers of a file in this or another cluster. A register with another value keeps it, and is " +
        "reported with exit code 9. Locks, Orleans' membership and the grain directory are left out. Needs --direct.",
        context => RunAsync(context, isRestore: false),
        ExportSource.Argument, Job.Prefix, Job.After, Job.Rate, DryRun, Overwrite, AcceptLoss, IgnoreFileTime,
        ValueBytesMax, ExportSource.At, ExportSource.KeyFile);

    public static Command Restore() => CommandLineProgram.Of(
        "restore",
        "Imports a complete backup, or one restore point of a continuous backup, into a new, empty cluster, and " +
        "refuses any other cluster. Silos do not start until it is complete; repeat it if it is interrupted. " +
        "Needs --direct.",
        context => RunAsync(context, isRestore: true),
        ExportSource.Argument, Init, InitCommand.Teams, Job.Rate, DryRun, AcceptLoss, IgnoreFileTime, ValueBytesMax,
        ExportSource.At,
        ExportSource.KeyFile);

    private static async Task<int> RunAsync(CommandContext context, bool isRestore)
    {
        var options = ReadOptions(context, isRestore);
        var pace = Job.ReadPace(context, options.DryRun ? "compared" : "imported");
        var limits = context.Get(ValueBytesMax) is > 0 and <= ValueBytesMost and var bytes
            ? new ChangeCatalog(bytes)
            : throw CommandFailedException.Usage($"--value-bytes-max must be 1 to {ValueBytesMost}.");
        var input = ExportSource.Read(context);
        if (input.IsContinuous)
        {
            options = options with { Request = MomentRequest.Of(context.Get(ExportSource.At), options) };
            input.Repetition = await FindRepetitionAsync(context, options);
        }

        await using var file = await input.OpenAsync(context.Token);
        var survey = input.Survey(file, options.Wants, context.Token);
        options = options with { Later = await input.ReadLaterAsync(survey.Header, options.AcceptLoss, context.Token) };
        if (context.Get(InitCommand.Teams) is not null && !context.Get(Init))
        {
            throw CommandFailedException.Usage("--teams belongs to --init. A cluster that exists keeps its shards.");
        }

        if (context.Get(Init))
        {
            await (options.FindRefusal(survey, limits) is { } refusal
                ? throw AdminException.Refuse(refusal)
                : InitCommand.PrepareRestoreAsync(context));
        }

        await using var service = await ConnectAsync(context, limits, isRestore);
        var importer = await FileImport.CheckAsync(service.Client, file, survey, options, context.Token);
        var summary = importer.Summary;
        try
        {
            await foreach (var problem in FileImport.RunAsync(service.Client, importer, options, pace, context.Token))
            {
                context.Printer.Detail($"{Job.NameOf(problem.Result)}\t{PrintedKey.Write(problem.Key)}");
            }
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            // A run that skipped the problems so far would end as a success.
            var after = isRestore || summary.Problems > 0 ? null : Job.AfterOption(summary.After);
            throw Job.Stopped(
                context,
                failure,
                $"{ExportSource.AtOption(context, summary.File)} {after}".Trim() is [_, ..] added ? added : null,
                options.DryRun ? ExitCodes.Unavailable : ExitCodes.Unknown);
        }

        FileImport.ListWarnings(summary).ToList().ForEach(context.Printer.Note);
        if (isRestore && !options.DryRun)
        {
            await ChangeLogCommand.OfferAsync(context, service); // Only now, because it would slow the restore.
        }

        return Report(context, summary);
    }

    /// <returns>Null if a restore finds no cluster yet. It reports other problems after the backup's check.</returns>
    private static async Task<Repetition?> FindRepetitionAsync(CommandContext context, ImportOptions options)
    {
        try
        {
            await using var service = await context.ConnectDirectAsync();
            return await Repetition.ReadAsync(service.Client, options.Request!, options.IsRestore, context.Token);
        }
        catch (CommandFailedException) when (options.IsRestore)
        {
            return null;
        }
    }

    /// <summary>The usual advice for empty slots would let silos start before the restore.</summary>
    private static Task<DirectService> ConnectAsync(CommandContext context, ChangeCatalog limits, bool isRestore) =>
        context.ConnectDirectAsync(
            limits,
            isRestore ? DirectService.Remedies with { Initialize = $"add {Init.Name}, and name all replicas" } : null);

    private static ImportOptions ReadOptions(CommandContext context, bool isRestore) =>
        context.Get(Init) && context.Get(DryRun)
            ? throw CommandFailedException.Usage(
                "--dry-run needs a cluster, so leave --init out. 'caspaxos check backup' checks a file without one.")
            : FileImport.NewOptions() with
            {
                IsRestore = isRestore,
                Prefix = context.Get(Job.Prefix) ?? "",
                After = Job.ReadAfter(context),
                Overwrite = context.Get(Overwrite),
                DryRun = context.Get(DryRun),
                AcceptLoss = context.Get(AcceptLoss),
                IgnoreFileTime = context.Get(IgnoreFileTime),
            };

    private static int Report(CommandContext context, ImportSummary summary)
    {
        var counts = summary.Counts.Where(static one => one is not { Key: ImportResult.Fenced, Value: 0 });
        return context.Finish(
            summary is { Problems: 0, Silos: null or { Silent: [] } } ? ExitCodes.Applied : ExitCodes.Problems,
            summary,
            [
                ExportSource.Describe(summary.File),
                (summary.DryRun ? "Nothing was changed. Without --dry-run: " : "Registers: ")
                + string.Join(", ", counts.Select(static one => $"{one.Value:N0} {Job.NameOf(one.Key)}")) + "."
                + Job.DescribeParts(summary.Parts),
            ]);
    }
}
