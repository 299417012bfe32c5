using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Orleans;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>The commands that write the registers of a file into a cluster: import and restore.</summary>
internal static class RestoreCommand
{
    private static readonly Argument<string> Source = new("FILE")
    {
        Description = "A file that export, backup or salvage has written.",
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
        Description = "Accepts a file of salvage, which may lack acknowledged changes.",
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
        Source, Job.Prefix, Job.After, Job.Rate, DryRun, Overwrite, AcceptLoss, IgnoreFileTime,
        ImportCommand.ValueBytesMax);

    public static Command Restore() => CommandLineProgram.Of(
        "restore",
        "Imports a whole backup into a new, empty cluster, and refuses any other cluster. Needs --direct.",
        context => RunAsync(context, isRestore: true),
        Source, Job.Rate, DryRun, AcceptLoss, IgnoreFileTime, ImportCommand.ValueBytesMax);

    private static async Task<int> RunAsync(CommandContext context, bool isRestore)
    {
        var options = new ImportOptions(Job.Operator, ReservedKeys.OfProcesses)
        {
            IsRestore = isRestore,
            Keep = MembershipRecord.KeepInRestore,
            Prefix = context.Get(Job.Prefix) ?? "",
            After = Job.ReadAfter(context),
            Overwrite = context.Get(Overwrite),
            DryRun = context.Get(DryRun),
            AcceptLoss = context.Get(AcceptLoss),
            IgnoreFileTime = context.Get(IgnoreFileTime),
        };
        var pace = Job.ReadPace(context, options.DryRun ? "compared" : "imported");
        await using var file = UserFiles.Open(context.Get(Source), new FileStreamOptions());
        await using var service = file.CanSeek
            ? await context.ConnectDirectAsync(new ChangeCatalog(ImportCommand.ReadValueBytesMax(context)))
            : throw CommandFailedException.Usage("FILE must not be a pipe, because it is checked before it is used.");
        var importer = await CheckAsync(Importer.CheckAsync(service.Client, file, options, context.Token));
        var summary = importer.Summary;
        try
        {
            await foreach (var problem in importer.RunAsync(pace, context.Token).SelectMany(static page => page))
            {
                context.Printer.Detail($"{Job.NameOf(problem.Result)}\t{ShellText.Escape(problem.Key)}");
            }
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            // A run that skipped the problems so far would end as a success.
            throw Job.Stopped(
                context,
                failure,
                isRestore || summary.Problems > 0 ? null : Job.AfterOption(summary.After),
                options.DryRun ? ExitCodes.Unavailable : ExitCodes.Unknown);
        }

        var counts = summary.Counts.Where(static one => one is not { Key: ImportResult.Fenced, Value: 0 });
        return context.Finish(
            summary.Problems == 0 ? ExitCodes.Applied : ExitCodes.Problems,
            summary,
            [
                $"The {Job.NameOf(summary.File.Kind)} of cluster {summary.File.ClusterId} began at " +
                $"{summary.File.Began:u}.",
                (options.DryRun ? "Nothing was changed. Without --dry-run: " : "Registers: ")
                + string.Join(", ", counts.Select(static one => $"{one.Value:N0} {Job.NameOf(one.Key)}")) + ".",
            ]);
    }

    private static async Task<Importer> CheckAsync(Task<Importer> check)
    {
        try
        {
            return await check;
        }
        catch (Exception wrong) when (wrong is InvalidDataException or InvalidOperationException)
        {
            throw new CommandFailedException(
                wrong is InvalidDataException ? ExitCodes.Usage : ExitCodes.Refused,
                $"Refused, nothing was changed. {wrong.Message}");
        }
    }
}
