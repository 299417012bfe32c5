using System.CommandLine;
using CasPaxos.Postgres;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite;

namespace CasPaxos.Client;

/// <summary>The commands that write registers into a file: export, backup and salvage.</summary>
internal static class ExportCommand
{
    private const string FromVariable = "CASPAXOS_SALVAGE_FROM";

    private static readonly Argument<string> Target = new("FILE")
    {
        Description = "The new file of JSON lines. It is packed if its name ends with .gz.",
    };

    private static readonly Option<bool> Resume = new("--resume")
    {
        Description = "Continues the file FILE.partial, which an interrupted run has left.",
    };

    private static readonly Option<string[]> From = new("--from")
    {
        Description = "A surviving slot: the data directory of a stopped node, or the connection string of a " +
            $"database with the login of its owner. Repeat it for each such slot. {FromVariable}.",
        HelpName = "STORE",
    };

    public static Command Export() => CommandLineProgram.Of(
        "export",
        "Writes registers into a file while the cluster is in use. Each value is that of a linearizable read, but " +
        "the file does not show one moment. Exit code 9 if registers cannot be read. Needs --direct.",
        context => ExportAsync(context, ExportKind.Export),
        Target, Job.Prefix, Job.Rate, Resume);

    public static Command Backup() => CommandLineProgram.Of(
        "backup",
        "Exports all registers together with the configuration, for a restore into a new cluster. Needs --direct.",
        context => ExportAsync(context, ExportKind.Backup),
        Target, Job.Rate, Resume);

    public static Command Salvage() => CommandLineProgram.Of(
        "salvage",
        "After a majority of the slots is lost for good: exports what the surviving ones hold, and does not change " +
        "them. The values are NOT AGREED. Acknowledged changes may be missing. Exit code 9 if a store is damaged.",
        SalvageAsync,
        Target, From, Job.Prefix, Job.After, Job.Rate, Resume);

    private static async Task<int> ExportAsync(CommandContext context, ExportKind kind)
    {
        var (prefix, pace) = (context.Get(Job.Prefix) ?? "", Job.ReadPace(context, "exported"));
        await using var service = await context.ConnectDirectAsync();
        var header = await Exporter.DescribeAsync(service.Client, kind, prefix, context.Token);
        return await WriteAsync(
            context, header, pace, after => Exporter.ReadAsync(service.Client, prefix, after, pace));
    }

    private static async Task<int> SalvageAsync(CommandContext context)
    {
        var (prefix, pace) = (context.Get(Job.Prefix) ?? "", Job.ReadPace(context, "salvaged"));
        var sources = context.Get(From) is [_, ..] given ? given
            : Environment.GetEnvironmentVariable(FromVariable) is { Length: > 0 } list ? ConnectionText.Split(list)
            : throw CommandFailedException.Usage("--from is missing. Name the store of a surviving slot.");
        var stores = new List<ISurvivingStore>();
        try
        {
            foreach (var source in sources)
            {
                stores.Add(await OpenAsync(source, context.Token));
            }

            var salvage = new Salvage(stores);
            if (!salvage.MayHaveFullMember)
            {
                context.Printer.Note("Warning: this store was only joining, or had left. It may lack many changes.");
            }

            var header = salvage.Describe(prefix, TimeProvider.System.GetUtcNow());
            return await WriteAsync(
                context,
                header,
                pace,
                after => salvage.ReadAsync(prefix, after ?? Job.ReadAfter(context), pace),
                salvage.Damage);
        }
        finally
        {
            await Task.WhenAll(stores.Select(static store => store.DisposeAsync().AsTask()));
        }
    }

    private static async Task<ISurvivingStore> OpenAsync(string source, CancellationToken cancellationToken) =>
        Directory.Exists(source)
            ? await SurvivingFile.OpenAsync(Path.Combine(source, SqliteAcceptorOptions.FileOfNode), cancellationToken)
        : File.Exists(source) ? await SurvivingFile.OpenAsync(source, cancellationToken)
        : source.Contains('=', StringComparison.Ordinal) ? await SurvivingDatabase.OpenAsync(source, cancellationToken)
        : throw CommandFailedException.Usage(
            "--from is neither a directory nor a connection string. For a node, stop its silo, and name its data " +
            "directory.");

    private static async Task<int> WriteAsync(
        CommandContext context,
        ExportHeader header,
        Pace pace,
        Func<RegisterKey?, IAsyncEnumerable<IReadOnlyList<ExportLine>>> readAfter,
        IReadOnlyList<string>? damage = null)
    {
        var path = context.Get(Target);
        using var file = new ExportFile(path, header, context.Get(Resume));
        try
        {
            await file.Writer.BeginAsync(header, context.Token);
            await file.Writer.FinishAsync(readAfter(file.Tally.Last).Select(Warn), pace, context.Token);
            await file.CompleteAsync(context.Token);
        }
        catch (Exception failure)
        {
            throw Job.Stopped(context, failure, Resume.Name);
        }

        var end = file.Tally.Trailer;
        var unreadable = end.Unreadable == 0 ? "" : $" UNREADABLE: {end.Unreadable:N0}; the file names them.";
        return context.Finish(
            end.Unreadable == 0 && damage is null or [] ? ExitCodes.Applied : ExitCodes.Problems,
            Documents.Join(
                new { file = path, header.ClusterId, header.Note }, end, damage is null ? new { } : new { damage }),
            [
                $"Wrote {path}. Registers: {end.Registers:N0}.{unreadable}",
                .. (damage ?? []).Select(static one => $"DAMAGED: {ShellText.Escape(one)}"),
                header.Note,
            ]);

        IReadOnlyList<ExportLine> Warn(IReadOnlyList<ExportLine> page)
        {
            foreach (var line in page.Where(static line => line.Unreadable is not null))
            {
                context.Printer.Note($"Unreadable: {ShellText.Escape(line.Key!)}: {line.Unreadable}");
            }

            return page;
        }
    }
}
