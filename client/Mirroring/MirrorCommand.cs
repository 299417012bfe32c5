using System.CommandLine;
using CasPaxos.AdoNet;
using CasPaxos.Following;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Mirroring;
using CasPaxos.Orleans.Storage;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Following;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>Keeps Orleans' own tables current, so that an application can go back to ADO.NET.</summary>
internal static class MirrorCommand
{
    private const string Variable = "CASPAXOS_MIRROR_TO";
    private const string OnlyPostgres = "The mirror writes only to PostgreSQL.";

    /// <summary>The width of Orleans' column.</summary>
    private const int NameMax = 512;

    private static readonly Option<string?> To = new("--to")
    {
        Description = $"The connection string of the database with Orleans' tables. Default: {Variable}.",
        HelpName = "CONNECTION",
    };

    private static readonly Option<string[]> KeyPrefix = new("--key-prefix")
    {
        Description = "The KeyPrefix of the grain storage. Repeat it for several. Default: grains.",
        HelpName = "TEXT",
    };

    private static readonly Option<bool> AnySerializer = new("--any-serializer")
    {
        Description = "Copies binary states too. The application must then read both forms.",
    };

    private static readonly Option<string[]> StateName = new("--state-name")
    {
        Description = "Gives a state of one grain type another name in Orleans' table, which ignores the type. " +
            "Repeat it for several.",
        HelpName = "TYPE/STATE=NAME",
    };

    private static readonly Option<string[]> DistinctKeys = new("--distinct-keys")
    {
        Description = "Confirms that the grain types with this state name never have a key in common, so that they " +
            "need no --state-name. Repeat it for several.",
        HelpName = "STATE",
    };

    private static readonly Option<bool> Final = new("--final")
    {
        Description = "After all silos have stopped: copies the rest, checks it, and closes the mirror for good.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "mirror-adonet",
        "Copies the states and reminders of --service-id into Orleans' own tables in PostgreSQL, and keeps them " +
        "current until it is interrupted. With --final, exit code 9 if other data remains. Needs --direct.",
        RunAsync,
        To,
        KeyPrefix,
        AnySerializer,
        StateName,
        DistinctKeys,
        Final);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var settings = ReadSettings(context);
        await using var database = OpenDatabase(context);
        await using var service = await context.ConnectDirectAsync();
        using var members = service.Client.Configurations.Follow();
        await using var mirror = new Mirror(service.Admin, database, settings, takesOver: context.Get(Final));
        var report = new MirrorReport(context, mirror);
        try
        {
            await WaitForDataAsync(context, mirror, report);
            await CheckAsync(context, mirror, database);
            var remains = await mirror.CountRemainsAsync(context.Token);
            report.ShowRemains(remains);
            if (context.Get(KeyPrefix) is not [_, ..] && remains.Exists(one => one.Kind == MirrorRemains.OtherStates))
            {
                throw AdminException.Refuse(
                    "The service has states with another key prefix. Repeat --key-prefix for each one that must " +
                    "return, including grains.");
            }

            var shared = await mirror.FindSharedNamesAsync(context.Token);
            CheckSharedNames(context, shared);
            return context.Get(Final)
                ? await CloseAsync(context, mirror, report, remains, shared)
                : await FollowAsync(context, mirror, report);
        }
        catch (TargetRefusedException refusal)
        {
            throw new CommandFailedException(ExitCodes.Refused, $"Refused. {refusal.Message}");
        }
        catch (Exception failure) when (context.Interruption.Happened || IsOutage(failure))
        {
            throw Job.Stopped(context, failure, option: null);
        }
    }

    private static async Task CheckAsync(CommandContext context, Mirror mirror, NpgsqlDataSource database)
    {
        try
        {
            await mirror.CheckAsync(context.Token);
        }
        catch (Exception failure) when (failure is not (TargetRefusedException or AdminException))
        {
            if (await ProductCheck.IsOtherProductAsync(failure, new(database.ConnectionString), context.Token))
            {
                throw new CommandFailedException(ExitCodes.Failed, $"--to is not a PostgreSQL server. {OnlyPostgres}");
            }

            throw;
        }
    }

    /// <summary>A running mirror does no harm yet, so it only tells in time what its last run will need.</summary>
    private static void CheckSharedNames(CommandContext context, List<SharedNames> shared)
    {
        var unconfirmed = shared.ExceptBy(context.Get(DistinctKeys) ?? [], static names => names.State).ToList();
        if (context.Get(Final) && unconfirmed.Count > 0)
        {
            throw Mirror.StaysOpen(
                $"{string.Join('\n', unconfirmed)}\nIf the mirror has run before, other names need its row in " +
                "caspaxos_followers to be deleted first.");
        }

        unconfirmed.ForEach(names => context.Printer.Note($"Warning: --final will be refused. {names}"));
    }

    private static async Task WaitForDataAsync(CommandContext context, Mirror mirror, MirrorReport report)
    {
        while (await mirror.FindWaitAsync(context.Token) is { } reason)
        {
            report.ShowWait(context.Get(Final) ? throw AdminException.Refuse(reason) : reason);
            await Task.Delay(TimeSpan.FromSeconds(1), context.Token);
        }
    }

    private static async Task<int> FollowAsync(CommandContext context, Mirror mirror, MirrorReport report)
    {
        while (true)
        {
            try
            {
                var pass = await mirror.RunOnceAsync(context.Token);

                // A move can begin at any time. The search needs all teams, so it must not hold the pass back.
                await WaitForDataAsync(context, mirror, report);
                report.ShowPass(pass);
                await report.ShowFailuresAsync();
            }
            catch (TargetRefusedException refusal) when (refusal.Reason == TargetRefusal.Closed)
            {
                return context.Finish(ExitCodes.Applied, new { closed = true }, ["The mirror was closed by --final."]);
            }
            catch (Exception failure) when (IsOutage(failure) && !context.Interruption.Happened)
            {
                report.ShowWait(failure is NpgsqlException
                    ? $"The database has failed: {DatabaseFailures.Causes(failure)}."
                    : CommandRunner.Sentence(failure));
            }
        }
    }

    private static async Task<int> CloseAsync(
        CommandContext context,
        Mirror mirror,
        MirrorReport report,
        List<MirrorRemains> remains,
        List<SharedNames> shared)
    {
        await mirror.CatchUpAsync(report.ShowCopying, context.Token);
        await report.ShowFailuresAsync();
        var (rows, versioned) = await mirror.CloseAsync(context.Printer.Note, context.Token);
        if (versioned > 0)
        {
            context.Printer.Note(
                $"Warning: States with a version above 1: {versioned:N0}. Orleans runs no upgrades. Check with " +
                "'caspaxos state-versions' that all states of a class have its latest version.");
        }

        return context.Finish(
            remains.Count == 0 ? ExitCodes.Applied : ExitCodes.Problems,
            new { closed = true, rows, versioned, remains, sharedNames = shared },
            [$"The mirror is closed, with {rows:N0} states and reminders. Start the application on ADO.NET."]);
    }

    private static bool IsOutage(Exception failure) =>
        failure is NpgsqlException or RegisterException or AcceptorUnavailableException or TimeoutException;

    private static MirrorSettings ReadSettings(CommandContext context)
    {
        string[] prefixes = context.Get(KeyPrefix) is [_, ..] given ? given : [ReservedKeys.Grains];
        prefixes = Array.ConvertAll(prefixes, static prefix => prefix.Trim().TrimEnd('/'));
        if (Array.Find(prefixes, one => GrainKeys.StorageOf($"{one}/") != one || one == "reminders") is { } wrong)
        {
            throw CommandFailedException.Usage($"--key-prefix is '{wrong}', which no grain storage can have.");
        }

        var service = GlobalOptions.FindServiceId(context)
            ?? throw CommandFailedException.Usage("Name the ServiceId of your application with --service-id.");
        return new(service, prefixes, context.Get(AnySerializer)) { StateNames = ReadStateNames(context) };
    }

    private static Dictionary<string, string> ReadStateNames(CommandContext context)
    {
        var names = new Dictionary<string, string>();
        foreach (var text in context.Get(StateName) ?? [])
        {
            if (text.Split('=', StringSplitOptions.TrimEntries) is not [var state, { Length: > 0 and <= NameMax } name]
                || !state.Contains('/', StringComparison.Ordinal) || name.Contains('`', StringComparison.Ordinal)
                || !names.TryAdd(state, name))
            {
                throw CommandFailedException.Usage(
                    $"--state-name is '{ShellText.Escape(text)}'. Write it as supplier/profile=supplier-profile, " +
                    $"once for each state. The new name has 1 to {NameMax} characters, and no backtick.");
            }
        }

        return names;
    }

    private static NpgsqlDataSource OpenDatabase(CommandContext context)
    {
        var text = context.Get(To) ?? Environment.GetEnvironmentVariable(Variable);
        var (invariant, remainder) = string.IsNullOrWhiteSpace(text)
            ? throw CommandFailedException.Usage($"The database is missing: add --to, or set {Variable}.")
            : ConnectionInvariant.Split(text.Trim());
        try
        {
            return invariant is null
                ? NpgsqlDataSource.Create(Connections.Read(remainder))
                : throw CommandFailedException.Usage($"--to names another product with Invariant. {OnlyPostgres}");
        }
        catch (Exception failure) when (failure is ArgumentException or FormatException)
        {
            // Leave out Npgsql's message, because it may quote a password.
            throw CommandFailedException.Usage(
                "The connection string of --to cannot be read. Write it as Host=pg;Database=orleans;Username=me. " +
                OnlyPostgres);
        }
    }
}
