using System.CommandLine;
using System.Data.Common;
using CasPaxos.Changes;

namespace CasPaxos.Client;

/// <summary>Copies grain states from Orleans' ADO.NET storage into registers.</summary>
internal static class ImportCommand
{
    private const int ValueBytesLeast = 1024;
    private const int ValueBytesMost = 64 * 1024 * 1024;

    private static readonly Option<string?> From = new("--from")
    {
        Description = "The database with the table OrleansStorage. For MariaDB, MySQL and SQL Server, the string " +
            "names the driver with Invariant, as that of a replica does. CASPAXOS_IMPORT_FROM.",
        HelpName = "STRING",
    };

    private static readonly Option<string[]> State = new("--state")
    {
        Description = "The grain type and the kind of keys for the rows of the state NAME. GRAINTYPE is account for " +
            "a class AccountGrain, for example. KEYKIND is string, integer, guid, integer+string or guid+string. " +
            "Repeat the option for each state, and for each kind of keys of a state. If a text key looks like a " +
            "hexadecimal number or a Guid (12, ada), the table has lost its leading zeros and its case: string " +
            "refuses such keys. string-lower and string-upper import them without leading zeros, in lower or upper " +
            "case.",
        HelpName = "NAME=GRAINTYPE:KEYKIND",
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
        Description = "Use this if the rows were written with another HashPicker than Orleans' default, such as " +
            "UseOrleans3CompatibleHasher. The import then cannot check KEYKIND, and cannot tell x from 0+x.",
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
            "Copies grain states from the table of Orleans' ADO.NET storage into registers, in the format of the " +
            "CASPaxos grain storage. Needs --direct. Creates registers that do not exist. Reports registers that " +
            "contain another state, and does not change them. After an interruption, run it again to continue. With " +
            "--service-id, imports only the rows of that service. Exit code 0 if no row is left, otherwise 2.")
        {
            From, State, DryRun, Overwrite, SkipUnmapped, AnyHash, AnySerializer, KeyPrefix, Storage, ValueBytesMax,
        };
        CommandLineProgram.SetAction(command, RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(CommandContext context)
    {
        var mappings = StateMappings.Parse(context.Get(State) ?? [], context.Get(AnyHash));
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
        await using var report = new ImportReport(context, settings.DryRun);
        var import = new StateImport(
            service.Registers, mappings, settings with { IsMoving = move.IsMoving }, report.Row);
        await move.ReportAsync(import, mappings.States, missed: [], finished: false);
        var (exitCode, reason) = (ExitCodes.Applied, default(string));
        try
        {
            await report.WatchAsync(import, import.RunAsync(source.ReadAsync(serviceId, context.Token), context.Token));
        }
#pragma warning disable CA1031 // The report of the finished rows is printed in any case.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            (exitCode, reason) = Explain(failure, context.Interruption.Happened);
        }

        var left = import.Count(RowResult.Conflict) + import.Count(RowResult.Refused)
            + (context.Get(SkipUnmapped) ? 0 : import.Count(RowResult.Unmapped));
        exitCode = exitCode == ExitCodes.Applied && left > 0 ? ExitCodes.Refused : exitCode;
        await report.EndAsync(import, mappings, exitCode, reason);
        if (reason is null)
        {
            var missed = context.Get(SkipUnmapped) ? [] : import.Unmapped.Select(static state => state.Key);
            await move.ReportAsync(import, mappings.States, missed, finished: true);
        }

        return exitCode;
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
        AdminException known => (ExitCodes.Of(known.Failure), $"{known.Message} Run it again to continue."),
        DbException source => (ExitCodes.Failed, $"The states cannot be read: {CommandRunner.Causes(source)}."),
        _ => CommandRunner.Explain(failure, interrupted),
    };

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? text : null;
}
