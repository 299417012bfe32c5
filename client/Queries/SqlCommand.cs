using System.CommandLine;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Client;

/// <summary>Answers a query on a temporary copy of a cluster or a backup.</summary>
internal static class SqlCommand
{
    private static readonly Argument<string> Query = new("QUERY")
    {
        Description = "One SELECT in the dialect of SQLite, on the tables states and registers.",
    };

    private static readonly Option<string?> From = new("--from")
    {
        Description = "Reads a backup file, standard input (-) or the place of a continuous backup, and no cluster.",
        HelpName = "BACKUP",
    };

    private static readonly Option<string?> Save = new("--save")
    {
        Description = "Keeps the copy in this new file, for other SQLite tools. Only its owner can read it.",
        HelpName = "FILE",
    };

    private static readonly Option<bool> Plain = new("--plain")
    {
        Description = "Prints no header, one line for each row, and tabs between the columns.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "sql",
        "Answers a query across all grain states or registers, in a consistent snapshot. It copies them into the " +
        "temporary folder (TMPDIR) first. Exit code 9 if registers cannot be read, or if it gets only a " +
        "non-atomic export instead of a snapshot. Needs --direct or --from.",
        RunAsync,
        Query, From, ExportSource.At, ExportSource.KeyFile, Job.Prefix, Job.Rate, Save, Plain);

    private static async Task<int> RunAsync(CommandContext context)
    {
        if (FindMistake(context) is { } mistake)
        {
            throw CommandFailedException.Usage(mistake);
        }

        // SQLite unlinks the file of a database without a name, so not even a kill leaves the data behind.
        using var connection = Connection.CreateScratch("");
        var tables = new SqlTables(connection, onlyFor: context.Get(Save) is null ? context.Get(Query) : null);
        using var query = new SqlQuery(connection, context.Get(Query));
        var load = new SqlLoad(connection, tables, context.Get(Job.Prefix) ?? "", context.Printer.Note);
        var source = await LoadAsync(context, load);
        foreach (var warning in ListWarnings(source, tables, load))
        {
            context.Printer.Note($"Warning: {warning}");
        }

        if (context.Get(Save) is { } path)
        {
            SaveCopy(connection, Path.GetFullPath(path));
        }

        var rows = query.Run(context.Token);
        if (context.Printer.Json)
        {
            SqlOutput.PrintJson(context.Printer, query.Columns, rows);
        }
        else if (context.Get(Plain))
        {
            SqlOutput.PrintPlain(context.Printer, query.Columns, rows);
        }
        else
        {
            SqlOutput.PrintTable(context.Printer, query.Columns, rows);
        }

        return load.Unreadable == 0 && !source.IsTorn ? ExitCodes.Applied : ExitCodes.Problems;
    }

    private static string? FindMistake(CommandContext context) => context.Get(Save) switch
    {
        _ when context.Get(Plain) && context.Printer.Json => "Give --plain or --json, not both.",
        _ when context.Get(From) is null && (context.Get(ExportSource.At) ?? context.Get(ExportSource.KeyFile)) != null
            => "--at and --backup-key-file are for a backup. Name it with --from.",
        { } path when Path.Exists(path) => $"{path} exists, and is never overwritten. Give --save a new name.",
        { } path when !Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(path))) =>
            $"The folder of {path} does not exist. Create it, or give --save another name.",
        _ => null,
    };

    private static async Task<ExportHeader> LoadAsync(CommandContext context, SqlLoad load)
    {
        if (context.Get(From) is { } backup)
        {
            var input = ExportSource.Read(context, "The query was not run.", backup);
            var header = await input.ReadAsync(own: null, FillAsync, context.Token);
            return input.Confirmed ?? header;
        }

        // A file lets the backup begin again if it loses its moment, and frees the nodes' snapshots early.
        await using var file = await ScratchFile.FillAsync(target => CopyClusterAsync(context, target));
        using var reader = new ExportReader(file);
        return await FillAsync(reader.Header, reader.ReadAll());

        async Task<ExportHeader> FillAsync(ExportHeader header, IEnumerable<ExportLine> lines)
        {
            var rate = context.Get(From) is null ? null : Job.ReadRate(context, Job.Rate);
            var pace = new Pace(TimeProvider.System, rate, progress =>
            {
                context.Printer.Progress(Job.Describe(progress, "loaded"), share: null);
                return Task.CompletedTask;
            });
            await load.RunAsync(lines, pace, context.Token);
            return header;
        }
    }

    private static async Task CopyClusterAsync(CommandContext context, Stream file)
    {
        var pace = Job.ReadPace(context, "copied");
        await using var service = await context.ConnectDirectAsync();
        pace.YieldTo(service.Client);
        using var tally = new ExportTally();
        var header = await Exporter.DescribeAsync(service.Client, ExportKind.Backup, prefix: "", context.Token);
        await new Backup(service.Client, BackupMode.Best, pace, warning => context.Printer.Note($"Warning: {warning}"))
            .WriteAsync(new(file, tally, Empty) { KeepsPacked = true }, header, earlier: null, context.Token);

        Stream Empty()
        {
            file.SetLength(0);
            return file;
        }
    }

    private static IEnumerable<string> ListWarnings(ExportHeader source, SqlTables tables, SqlLoad load) => new[]
    {
        source.OneMoment ? null : source.Note,
        source.Prefix is "" ? null : $"The file has only the keys that begin with {ShellText.Escape(source.Prefix)}.",
        tables.StatesWithoutJson == 0
            ? null
            : $"States that are NULL, because their serializer does not write JSON: {tables.StatesWithoutJson:N0}.",
        load.Unreadable == 0 ? null : $"Unreadable registers, which the result lacks: {load.Unreadable:N0}.",
    }.OfType<string>();

    private static void SaveCopy(Connection connection, string path)
    {
        var partial = $"{path}.{Environment.ProcessId}.partial";
        PrivateFile.Create(partial);
        try
        {
            connection.Copy(partial);
            BusyFiles.Move(partial, path);
        }
        finally
        {
            BusyFiles.Delete(partial);
        }
    }
}
