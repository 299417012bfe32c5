using System.CommandLine;
using CasPaxos.Orleans.Direct.Expiry;

namespace CasPaxos.Client;

/// <summary>Shows, pauses and resumes the expiry of grain states.</summary>
internal static class ExpiryCommand
{
    public static readonly Option<string?> Storage = new("--storage")
    {
        Description = "Only the grain storage with this name. Default: all that have had a setting of expiry.",
        HelpName = "NAME",
    };

    private const string None = "No silo has run with ExpireAfter or ExpiryRules for such a storage.";

    public static Command Create() => new(
        "expiry",
        "Follows the expiry of grain states, which the settings ExpireAfter and ExpiryRules of the silos control. " +
        "Needs --direct. With --service-id, only the storages of that service.")
    {
        CommandLineProgram.Of(
            "status",
            "Shows the settings of the silos, the last sweep, and whether expiry rests. Exit code 3 if it was never " +
            "on, and 9 if it rests.",
            StatusAsync,
            Storage),
        ExpiryPreview.Create(),
        CommandLineProgram.Of(
            "pause",
            "Stops the deletions and the ages of all states, until 'expiry resume'. Up to 250 states that are " +
            "already due may still be deleted. Exit code 3 if expiry was never on.",
            context => SetPauseAsync(context, ExpiryPause.Operator),
            Storage),
        CommandLineProgram.Of(
            "resume",
            "Lets states expire again, after a pause or a jump of all clocks. Exit code 3 if expiry was never on.",
            context => SetPauseAsync(context, ExpiryPause.None),
            Storage),
    };

    public static List<ExpiryRecord> Select(CommandContext context, ExpiryRecords? all) =>
    [
        .. (all ?? ExpiryRecords.None).Storages
            .Where(one => (GlobalOptions.FindServiceId(context) ?? one.Settings.Service) == one.Settings.Service
                && (context.Get(Storage) ?? one.Settings.Storage) == one.Settings.Storage)
            .OrderBy(static one => NameOf(one.Settings), StringComparer.Ordinal),
    ];

    public static string NameOf(ExpirySettings settings) =>
        ShellText.Escape($"Service '{settings.Service}', grain storage '{settings.Storage}'");

    public static IEnumerable<string> Describe(ExpirySettings settings) => settings.Rules.Select(static rule =>
        ShellText.Escape(rule.Type is null ? "  all states" : $"  {rule.Type}, {rule.State ?? "all states"}") +
        (rule.Age > TimeSpan.Zero ? $": expire after {rule.Age}" : ": never expire"));

    private static async Task<int> StatusAsync(CommandContext context)
    {
        await using var service = await context.ConnectDirectAsync();
        var records = Select(context, await ExpiryRecords.ReadAsync(service.Client, context.Token));
        var now = service.Client.Time.GetUtcNow();
        return context.Finish(
            records is [] ? ExitCodes.Absent
            : records.Exists(one => one.FindRest(now) is not null) ? ExitCodes.Problems
            : ExitCodes.Applied,
            new
            {
                storages = records.Select(one => new
                {
                    one.Settings.Service,
                    one.Settings.Storage,
                    one.Settings.Rules,
                    rest = one.FindRest(now),
                    one.Strangers,
                    one.LastSweep,
                }),
            },
            records.SelectMany(one => Describe(one, now)).DefaultIfEmpty(None));
    }

    private static IEnumerable<string> Describe(ExpiryRecord record, DateTimeOffset now) =>
    [
        $"{NameOf(record.Settings)}: {(record.FindRest(now) is { } rest ? $"expiry rests. {rest}" : "expiry works.")}",
        .. Describe(record.Settings),
        .. record.Strangers.Select(static silo => $"  without these settings: silo {ShellText.Escape(silo)}"),
        record.LastSweep is { } sweep
            ? $"  last sweep at {sweep.At:u}: {sweep.Deleted:N0} deleted, {sweep.Expiring:N0} not due yet, " +
                $"{sweep.Failed:N0} failed"
            : "  no sweep has ended yet",
    ];

    private static async Task<int> SetPauseAsync(CommandContext context, ExpiryPause pause)
    {
        await using var service = await context.ConnectDirectAsync();
        var found = new List<ExpiryRecord>();
        await ExpiryRecords.In(service.Client).UpdateAsync(
            all => (found = Select(context, all)) is []
                ? null
                : found.Aggregate(all!, (changed, one) => changed.With(one with { Pause = pause, Jumped = [] })),
            context.Token);
        return context.Finish(
            found is [] ? ExitCodes.Absent : ExitCodes.Applied,
            new { storages = found.Select(static one => new { one.Settings.Service, one.Settings.Storage }) },
            found.Select(one => $"{NameOf(one.Settings)}: " + (pause != ExpiryPause.None ? "paused."
                : one.Pause == ExpiryPause.None ? "was not paused."
                : "resumed.")).DefaultIfEmpty(None));
    }
}
