using System.CommandLine;
using System.Data.Common;
using System.Globalization;
using CasPaxos.Changes;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Client;

/// <summary>Copies grain states and reminders from Orleans' ADO.NET tables into registers.</summary>
internal static class ImportCommand
{
    private const int ValueBytesLeast = 1024;
    private const int ValueBytesMost = 64 * 1024 * 1024;

    private static readonly Option<string?> From = new("--from")
    {
        Description = "The database with the tables OrleansStorage and OrleansRemindersTable, or with one of them. " +
            "For MariaDB, MySQL and SQL Server, the string names the driver with Invariant, as that of a replica " +
            "does. CASPAXOS_IMPORT_FROM.",
        HelpName = "STRING",
    };

    private static readonly Option<string[]> State = new("--state")
    {
        Description = "The grain type and the kind of keys for the rows of the state NAME. GRAINTYPE is account for " +
            "a class AccountGrain, for example. KEYKIND is string, integer, guid, integer+string or guid+string. " +
            "Repeat the option for each state, and for each kind of keys of a state. If grain types share both, add " +
            "the class of each one's state, as in state=order:guid:Order; * takes all other classes. If a text key " +
            "looks like a hexadecimal number or a Guid (12, ada), the table has lost its leading zeros and its " +
            "case. Name the case with string-lower or string-upper, and the width of numbers after a slash: " +
            "string/5 for 01234, or string-lower/1 if no key has a leading zero.",
        HelpName = "NAME=GRAINTYPE:KEYKIND[:CLASS]",
    };

    private static readonly Option<bool> Exact = new("--exact")
    {
        Description = "Takes each GRAINTYPE as it is written, also if it looks like the name of a class or like a " +
            "typo. Use this for names that [GrainType] gives.",
    };

    private static readonly Option<string[]> Hasher = new("--hasher")
    {
        Description = "The present hasher of the storage: default, orleans3 for UseOrleans3CompatibleHasher, or " +
            "other. Required if a state has rows of several, of which grains see only one. With NAME, it applies " +
            "to one state.",
        HelpName = "[NAME=]HASHER",
    };

    private static readonly Option<bool> SkipReminders = new("--skip-reminders")
    {
        Description = "Does not read the table OrleansRemindersTable.",
    };

    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Changes nothing. Prints one line for each row: the result, a tab, the key, a tab, the reason.",
    };

    private static readonly Option<bool> Overwrite = new("--overwrite")
    {
        Description = "Overwrites registers that contain another state. Later changes by grains are then lost.",
    };

    private static readonly Option<bool> SkipUnmapped = new("--skip-unmapped")
    {
        Description = "Rows of states without a --state are not a failure.",
    };

    private static readonly Option<bool> AnyHash = new("--any-hash")
    {
        Description = "Use this if the rows were written with a HashPicker of your own. The import then cannot check " +
            "KEYKIND, and cannot tell x from 0+x.",
    };

    private static readonly Option<bool> AnySerializer = new("--any-serializer")
    {
        Description = "During a move: imports although the storage has another serializer than its source. Use this " +
            "only if it reads the payloads of the source without a loss.",
    };

    private static readonly Option<string> KeyPrefix = new("--key-prefix")
    {
        Description = "The KeyPrefix of the grain storage.",
        HelpName = "TEXT",
        DefaultValueFactory = _ => "grains",
    };

    private static readonly Option<string[]> Storage = new("--storage")
    {
        Description = "During a move: the grain storage, such as Default, for which this import counts as the copy. " +
            "Required if several with the key prefix are moving. Repeat it for each one that uses the table.",
        HelpName = "NAME",
    };

    public static readonly Option<int> ValueBytesMax = new("--value-bytes-max")
    {
        Description = "The ValueBytesMax of the silos or of the grain storage, if it is set there.",
        HelpName = "BYTES",
        DefaultValueFactory = _ => ChangeCatalog.PayloadBytesDefault,
    };

    public static Command Create()
    {
        var command = new Command(
            "import-adonet",
            "Copies grain states, stream subscriptions and reminders from Orleans' ADO.NET tables into registers. " +
            "Needs --direct. Creates registers that do not exist. Reports registers that " +
            "contain another state, and does not change them. After an interruption, run it again to continue. With " +
            "--service-id, imports only the rows of that service. Exit code 0 if no row is left, otherwise 2. " +
            "Exit code 9 if a silo does not confirm that it has deactivated the grains.")
        {
            From, State, Exact, Hasher, DryRun, Overwrite, SkipUnmapped, SkipReminders, AnyHash, AnySerializer,
            KeyPrefix, Storage, ValueBytesMax,
        };
        CommandLineProgram.SetAction(command, RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(CommandContext context)
    {
        var mappings = StateMappings.Parse(context.Get(State) ?? [], context.Get(AnyHash));
        var hashers = HasherChoice.Parse(context.Get(Hasher) ?? []);
        var settings = ReadSettings(context);
        var serviceId = GlobalOptions.FindServiceId(context);
        if (context.Settings is not ConnectionSettings.Direct direct)
        {
            throw CommandFailedException.Usage(
                "The import writes to the databases directly: add --direct with the database of each replica.");
        }

        await using var source = OpenSource(context);
        await using var service = await DirectService.OpenAsync(
            direct, context.Token, new ChangeCatalog(settings.ValueBytesMax));
        var move = await ImportDuringMove.FindAsync(
            service.Registers, serviceId, context.Get(Storage) ?? [], settings, direct.Timeout, context.Token);
        move.RequireSameSerializer(isWaived: context.Get(AnySerializer));
        var check = await MappingCheck.ReadAsync(service.Client, context.Token);
        mappings = check.Resolve(mappings, context.Get(Exact));
        settings = move.IsMoving
            ? settings with { IsMoving = true }
            : await AddErasuresAsync(settings, service, context.Token);
        await using var report = new ImportReport(context, settings.DryRun);
        var census = new TableCensus(mappings, hashers);
        var import = new StateImport(service.Registers, mappings, census, settings, report.Row);
        var reminders = new ReminderImport(service.Registers, settings, report.Row);
        var (exitCode, reason) = (ExitCodes.Applied, default(string));
        try
        {
            var (rows, reminderRows) = await SurveyAsync(context, source, census, report, move.LeavesReminders);
            MappingCheck.RequireRows(mappings, census, isFinal: move.IsMoving && context.Get(SkipUnmapped));
            check.RequireFit(mappings, census, settings.KeyPrefix, isServiceNamed: serviceId is not null);
            if (!context.Get(Exact))
            {
                check.RequireSpelling(mappings, census, reminderRows);
            }

            await move.ReportAsync(import, census, [.. mappings.States], missed: [], finished: false);
            await report.WatchAsync(import.RunAsync(rows, context.Token), () => ImportReport.Text(import));
            await report.WatchAsync(
                reminders.RunAsync(reminderRows, context.Token), () => ImportReport.Text(reminders));
            exitCode = settings is { DryRun: false, IsMoving: false }
                ? await DeactivateAsync(context, service, census)
                : exitCode;
        }
#pragma warning disable CA1031 // The report of the finished rows is printed in any case.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            (exitCode, reason) = Explain(failure, context.Interruption.Happened);
        }

        var unmapped = import.Unmapped.Select(static one => one.State).Distinct().ToList();
        var missed = context.Get(SkipUnmapped) ? [] : unmapped;
        var left = missed.Count + ((RowResult[])[RowResult.Conflict, RowResult.Refused])
            .Sum(result => import.Count(result) + reminders.Count(result));
        exitCode = exitCode is ExitCodes.Applied or ExitCodes.Problems && left > 0 ? ExitCodes.Refused : exitCode;
        await report.EndAsync(import, reminders, mappings, exitCode, reason);
        if (reason is null)
        {
            var copied = mappings.States.Union(import.States.Keys.Except(unmapped));
            await move.ReportAsync(import, census, [.. copied], missed, finished: true);
        }

        return exitCode;
    }

    /// <summary>Nodes run during an import, and their grains may have been called. Returns the exit code.</summary>
    private static async Task<int> DeactivateAsync(CommandContext context, DirectService service, TableCensus census)
    {
        var types = census.Used
            .Select(static one => new SelectedGrain(one.Service, GrainType.Create(one.Mapping.Type), Key: null));
        if (await RestoredGrains.DeactivateAsync(service.Client, _ => Task.FromResult(types.ToHashSet()), context.Token)
            is not { Silent: [_, ..] } silos)
        {
            return ExitCodes.Applied;
        }

        context.Printer.Note(
            $"{silos.NameSilent()} confirmed the import. Restart the silos that still run, because their grains may " +
            "have missed their states.");
        return ExitCodes.Problems;
    }

    /// <summary>A move does not need this, because its markers keep erased grains from returning.</summary>
    private static async Task<ImportSettings> AddErasuresAsync(
        ImportSettings settings, DirectService service, CancellationToken stop) =>
        (await ForgottenNames.In(service.Client).ReadAsync(stop)).Value is { } forgotten
            ? settings with { WasErased = forgotten.ToTest() }
            : settings;

    /// <summary>Reads the tables before anything is written, and returns what there is to import.</summary>
    private static async Task<(IAsyncEnumerable<StockRow> Rows, List<StockReminder> Reminders)> SurveyAsync(
        CommandContext context, ImportSource source, TableCensus census, ImportReport report, bool isMoving)
    {
        var (serviceId, stop) = (GlobalOptions.FindServiceId(context), context.Token);
        var hasStates = await source.HasStatesAsync(stop);
        var wantsReminders = !context.Get(SkipReminders) && !isMoving;
        var reminders = wantsReminders ? await source.ReadRemindersAsync(serviceId, stop) : null;

        // Reminders may have a database of their own. Otherwise the read reports the missing table.
        var readsStates = hasStates || reminders is null || context.Get(State) is [_, ..];
        await report.WatchAsync(
            census.ReadAsync(ReadRows()),
            () => string.Create(CultureInfo.InvariantCulture, $"{census.Read} rows checked"));
        if (serviceId is not null && census.Read == 0 && reminders is null or [])
        {
            var others = readsStates ? await source.ListServicesAsync(stop) : [];
            var reminded = reminders is null ? null : await source.ReadRemindersAsync(serviceId: null, stop);
            if (others.Union(reminded?.Select(static one => one.ServiceId) ?? []).ToList() is [_, ..] services)
            {
                throw AdminException.Refuse(
                    $"No row has the service id '{ShellText.Escape(serviceId)}'. The ids in the database are " +
                    $"{MappingCheck.Quote(services)}.");
            }
        }

        if (reminders is null && !context.Get(SkipReminders))
        {
            context.Printer.Note(isMoving
                ? "No reminders are imported. During a move, the silos copy them if they have a MovePhase."
                : $"This database has no {StockReminders.Table}. If another one has it, import that one too.");
        }

        return (ReadRows(), reminders ?? []);

        IAsyncEnumerable<StockRow> ReadRows() =>
            readsStates ? source.ReadAsync(serviceId, stop) : AsyncEnumerable.Empty<StockRow>();
    }

    private static ImportSettings ReadSettings(CommandContext context)
    {
        var prefix = context.Get(KeyPrefix)!;
        if (prefix.Length is 0 or > 64 || prefix.Any(letter => letter is <= ' ' or > '~' or '/' or '%'))
        {
            throw CommandFailedException.Usage(
                "--key-prefix must be 1 to 64 printable ASCII characters, without / and %.");
        }

        var bytesMax = context.Parsed.GetResult(ValueBytesMax) is { Implicit: false }
            ? ReadValueBytesMax(context)
            : Roots.LargeValue.BytesMax;
        return new ImportSettings(prefix, bytesMax, context.Get(Overwrite), context.Get(DryRun));
    }

    public static int ReadValueBytesMax(CommandContext context) =>
        context.Get(ValueBytesMax) is >= ValueBytesLeast and <= ValueBytesMost and var bytes
            ? bytes
            : throw CommandFailedException.Usage($"--value-bytes-max must be {ValueBytesLeast} to {ValueBytesMost}.");

    private static ImportSource OpenSource(CommandContext context) => ImportSource.Open(
        context.Get(From) ?? Variable("CASPAXOS_IMPORT_FROM") ?? throw CommandFailedException.Usage(
            "The source database is missing: add --from, or set CASPAXOS_IMPORT_FROM."));

    private static (int ExitCode, string Reason) Explain(Exception failure, bool interrupted) => failure switch
    {
        _ when interrupted => (ExitCodes.Interrupted, "Interrupted. Run it again to continue."),
        AdminException { Failure: AdminFailure.Refused } refusal => (ExitCodes.Refused, refusal.Message),
        AdminException known => (ExitCodes.Of(known.Failure), $"{known.Message} Run it again to continue."),
        DbException source => (ExitCodes.Failed, $"The states cannot be read: {CommandRunner.Causes(source)}."),
        _ => CommandRunner.Explain(failure, interrupted),
    };

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? text : null;
}
