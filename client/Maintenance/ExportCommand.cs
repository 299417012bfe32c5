using System.CommandLine;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite;

namespace CasPaxos.Client;

/// <summary>The commands that write registers into a file: export, backup and salvage.</summary>
internal static class ExportCommand
{
    private const string FromVariable = "CASPAXOS_SALVAGE_FROM";

    private static readonly TimeSpan StatusPatience = TimeSpan.FromSeconds(5);

    private static readonly Argument<string> Target = new("FILE")
    {
        Description = "The new file of JSON lines. It is packed if its name ends with .gz, and encrypted if there is " +
            "a key file. With -, it goes to standard output, and all messages to standard error.",
    };

    private static readonly Option<bool> Resume = new("--resume")
    {
        Description = "Continues the file FILE.partial, which an interrupted run has left.",
    };

    private static readonly Option<bool> OneMoment = new("--one-moment")
    {
        Description = "Writes nothing if no consistent snapshot is possible. Default: writes a non-atomic export, " +
            "and ends with exit code 9.",
    };

    private static readonly Option<bool> Listing = new("--listing")
    {
        Description = "Reads one register after the other, as export does. The file is a non-atomic export.",
    };

    private static readonly Option<int?> BackupRate = new("--rate")
    {
        Description = "Most registers in a second. Each 4 KiB of values count as one more. If you give none, and " +
            "nodes have more data than memory, the backup also keeps to a quarter of their disks.",
        HelpName = "N",
        DefaultValueFactory = static _ => Registers.Maintenance.Backup.RateDefault,
    };

    private static readonly Option<string[]> From = new("--from")
    {
        Description = "A surviving replica: the data directory of a stopped node, or the connection string of a " +
            $"database with the login of its owner. Repeat it for each such replica. {FromVariable}.",
        HelpName = "STORE",
    };

    /// <summary>Writes a file to its end, after the lines of an earlier run, and returns its header.</summary>
    private delegate Task<ExportHeader> Fill(ExportWriter writer, ExportHeader? earlier);

    public static Command Export() => CommandLineProgram.Of(
        "export",
        "Writes registers into a file while the cluster is in use. Each value is that of a linearizable read, but " +
        "the file is not a consistent snapshot. Exit code 9 if registers cannot be read. Needs --direct.",
        ExportAsync,
        Target, Job.Prefix, Job.Rate, Resume, ExportSource.KeyFile);

    public static Command Backup() => CommandLineProgram.Of(
        "backup",
        "Writes a consistent snapshot of all registers, while the cluster is in use, for a restore into a new " +
        "cluster. Exit code 9 if registers cannot be read, or if it is only a non-atomic export. Needs --direct.",
        BackUpAsync,
        Target, OneMoment, Listing, BackupRate, Resume, ExportSource.KeyFile);

    public static Command Salvage() => CommandLineProgram.Of(
        "salvage",
        "After a majority of the replicas is lost for good: exports what the surviving ones hold, and does not " +
        "change them. The values are NOT AGREED. Acknowledged changes may be missing. Exit code 9 if a " +
        "store is damaged.",
        SalvageAsync,
        Target, From, Job.Prefix, Job.After, Job.Rate, Resume, ExportSource.KeyFile);

    private static async Task<int> ExportAsync(CommandContext context)
    {
        var (prefix, pace) = (context.Get(Job.Prefix) ?? "", Job.ReadPace(context, "exported"));

        // An export to standard output is for other programs to read, so only the option encrypts it.
        var output = FindOutput(context, isForPrograms: true);
        await using var service = await context.ConnectDirectAsync();
        var header = await Exporter.DescribeAsync(service.Client, ExportKind.Export, prefix, context.Token);
        return await WriteAsync(context, output, header, Copy(
            context, header, pace, after => Exporter.ReadAsync(service.Client, prefix, after, pace)));
    }

    private static async Task<int> BackUpAsync(CommandContext context)
    {
        var (pace, output) = (Job.ReadPace(context, "exported", BackupRate), FindOutput(context));
        var mode = (context.Get(OneMoment), context.Get(Listing)) switch
        {
            (true, true) => throw CommandFailedException.Usage("Give --one-moment or --listing, not both."),
            (true, false) => BackupMode.OneMoment,
            (false, true) => BackupMode.Listing,
            _ => BackupMode.Best,
        };
        await using var service = await context.ConnectDirectAsync();
        var header = await Exporter.DescribeAsync(service.Client, ExportKind.Backup, prefix: "", context.Token);
        var backup = new Backup(service.Client, mode, pace, warning => context.Printer.Note($"Warning: {warning}"))
        {
            MayBeResumed = output.Stream is null,
        };
        return await WriteAsync(context, output, header, async (writer, earlier) =>
        {
            var written = await backup.WriteAsync(writer, header, earlier, context.Token);
            await NameMissingAsync(context, service, written);
            return written with { Listing = mode == BackupMode.Listing }; // An earlier run may have asked otherwise.
        });
    }

    /// <summary>A backup needs only a quorum, but its operator should know that the next loss would stop it.</summary>
    private static async Task NameMissingAsync(CommandContext context, DirectService service, ExportHeader file)
    {
        var members = service.Client.Configuration;
        var slots = service.Admin.Open(members);
        var unread = members.All.ToList().Except(CutId.Parse(file.Cut ?? "")?.Snapshots.Keys ?? []);
        foreach (var warning in (await Task.WhenAll(unread.Select(DescribeAsync))).OfType<string>())
        {
            context.Printer.Note(warning);
        }

        async Task<string?> DescribeAsync(int slot)
        {
            // The file is not in its place yet, so a replica that hangs gets little time.
            var status = slots[slot]?.StatusAsync(context.Token);
            await Task.WhenAny(status ?? Task.CompletedTask, Task.Delay(StatusPatience, context.Token));
            var problem = status is { IsCompletedSuccessfully: true } ? (await status).Problem : "It does not answer.";
            return problem is null ? null : $"Warning: the backup was made without replica {slot}. {problem}";
        }
    }

    private static async Task<int> SalvageAsync(CommandContext context)
    {
        var (prefix, pace) = (context.Get(Job.Prefix) ?? "", Job.ReadPace(context, "salvaged"));
        var output = FindOutput(context);
        var sources = context.Get(From) is [_, ..] given ? given
            : Environment.GetEnvironmentVariable(FromVariable) is { Length: > 0 } list ? ConnectionText.Split(list)
            : throw CommandFailedException.Usage("--from is missing. Name the store of a surviving replica.");
        var stores = new List<ISurvivingStore>();
        try
        {
            foreach (var source in sources)
            {
                stores.Add(await OpenAsync(PathText.Read(source), context.Token));
            }

            var salvage = await Registers.Maintenance.Salvage.OpenAsync(stores, context.Token);
            if (!salvage.MayHaveFullMember)
            {
                context.Printer.Note("Warning: this store was only joining, or had left. It may lack many changes.");
            }

            var header = salvage.Describe(prefix, TimeProvider.System.GetUtcNow());
            var fill = Copy(
                context, header, pace, after => salvage.ReadAsync(prefix, after ?? Job.ReadAfter(context), pace));
            return await WriteAsync(context, output, header, fill, salvage.Damage);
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
        : ConnectionForms.IsMeant(source)
            ? await DatabaseStores.OpenSurvivorAsync(source, cancellationToken)
        : throw CommandFailedException.Usage(
            "--from is neither a directory nor a connection string. For a node, stop its silo, and name its data " +
            "directory.");

    private static Output FindOutput(CommandContext context, bool isForPrograms = false)
    {
        if (context.Get(Target) != UserFiles.Standard)
        {
            return new(Stream: null, ReadKeys(context));
        }

        var stream = context.Printer.TakeOutput();
        var keys = isForPrograms && context.Get(ExportSource.KeyFile) is null ? null : ReadKeys(context);
        if (context.Get(Resume))
        {
            throw CommandFailedException.Usage("--resume needs a file, because standard output cannot be continued.");
        }

        // Some versions of PowerShell convert a pipe as text, and nobody would notice that before a restore.
        return keys is null || (Console.IsOutputRedirected && !OperatingSystem.IsWindows())
            ? new(stream, keys)
            : throw CommandFailedException.Usage(
                "An encrypted backup is binary, so it cannot go to a terminal, or through a pipe on Windows. " +
                "Name a file.");
    }

    private static BackupKeys? ReadKeys(CommandContext context)
    {
        // A script whose variable is not set would otherwise write all data unencrypted.
        if (context.Get(ExportSource.KeyFile)?.Trim() is "")
        {
            throw CommandFailedException.Usage($"{ExportSource.KeyFile.Name} is empty, but must name a file.");
        }

        var keys = BackupInput.ReadKeys(ExportSource.FindKeyFile(context));
        if (keys?.Warning is { } warning)
        {
            context.Printer.Note($"Warning: {warning}");
        }

        return keys;
    }

    private static Fill Copy(
        CommandContext context,
        ExportHeader header,
        Pace pace,
        Func<RegisterKey?, IAsyncEnumerable<IReadOnlyList<ExportLine>>> readAfter) => async (writer, _) =>
    {
        await writer.BeginAsync(header, context.Token);
        await writer.FinishAsync(readAfter(writer.Tally.Last), pace, context.Token);
        return header;
    };

    private static async Task<int> WriteAsync(
        CommandContext context, Output output, ExportHeader header, Fill fill, IReadOnlyList<string>? damage = null)
    {
        var path = context.Get(Target);
        var (stream, keys) = output;
        using var file = stream is null ? new ExportFile(path, header, context.Get(Resume), keys) : null;
        using var tally = new ExportTally();
        await using var encrypting = stream is null || keys is null ? null : new EncryptingStream(stream, keys);
        var writer = file?.Writer
            ?? new ExportWriter(encrypting ?? stream!, tally) { IsAscii = OperatingSystem.IsWindows() };
        writer.OnUnreadable =
            line => context.Printer.Note($"Unreadable: {ShellText.Escape(line.Key!)}: {line.Unreadable}");
        try
        {
            header = await fill(writer, file?.Earlier);
            await (file?.CompleteAsync(context.Token) ?? Task.CompletedTask);
            encrypting?.Complete();
        }
        catch (CutException impossible) when (writer.Tally.Bytes == 0)
        {
            throw BackupAdmin.Explain(impossible, OneMoment.Name);
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            throw Job.Stopped(context, failure, file is null ? null : Resume.Name);
        }

        var end = writer.Tally.Trailer;
        var unreadable = end.Unreadable == 0 ? "" : $" UNREADABLE: {end.Unreadable:N0}; the file names them.";
        return context.Finish(
            end.Unreadable == 0 && !header.IsTorn && damage is null or [] ? ExitCodes.Applied : ExitCodes.Problems,
            Documents.Join(
                new { file = path, header.ClusterId, header.OneMoment, header.Moment, header.Note },
                end,
                damage is null ? new { } : new { damage },
                keys is null ? new { } : new { keyId = keys.Current.Id }),
            [
                $"Wrote {(file is null ? "to standard output" : path)}. Registers: {end.Registers:N0}." +
                    Job.DescribeParts(end.Parts) + unreadable,
                .. (damage ?? []).Select(static one => $"DAMAGED: {ShellText.Escape(one)}"),
                .. keys is null ? [] : (string[])[$"It is encrypted with the key {keys.Current.Id} of {keys.Path}."],
                header.IsTorn ? $"NOT A SNAPSHOT: a restore needs --accept-loss. {header.Note}" : header.Note,
            ]);
    }

    /// <param name="Stream">Standard output; null if the command writes a file.</param>
    /// <param name="Keys">Null not to encrypt.</param>
    private sealed record Output(Stream? Stream, BackupKeys? Keys);
}
