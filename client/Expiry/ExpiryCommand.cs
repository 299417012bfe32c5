using System.CommandLine;
using CasPaxos.Orleans.Expiry;
using static CasPaxos.Orleans.Admin.ExpiryControl;

namespace CasPaxos.Client;

/// <summary>Shows, pauses and resumes the expiry of grain states.</summary>
internal static class ExpiryCommand
{
    public static readonly Option<string?> Storage = new("--storage")
    {
        Description = "Only the grain storage with this name, or 'registers' for the registers with a time to live. " +
            "Default: all that have had a setting of expiry.",
        HelpName = "NAME",
    };

    public static Command Create() => new(
        "expiry",
        "Follows the expiry of grain states, which the settings ExpireAfter and ExpiryRules of the silos control. " +
        "Needs --direct. With --service-id, only the storages of that service.")
    {
        CommandLineProgram.Of(
            "status",
            "Shows the settings of the silos, the last background scan, and whether expiry is suspended. Exit code 3 " +
            "if it was never on, and 9 if it is suspended.",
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

    public static IEnumerable<string> Describe(ExpirySettings settings) => settings.Rules.Select(static rule =>
        ShellText.Escape(rule.Type is null ? "  all states" : $"  {rule.Type}, {rule.State ?? "all states"}") +
        (rule.Age > TimeSpan.Zero ? $": expire after {rule.Age}" : ": never expire"));

    private static ExpiryControl ControlOf(CommandContext context, DirectService service) =>
        new(service.Client, GlobalOptions.FindServiceId(context), context.Get(Storage));

    private static async Task<int> StatusAsync(CommandContext context)
    {
        await using var service = await context.ConnectDirectAsync();
        var records = await ControlOf(context, service).ReadAsync(context.Token);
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
                    rules = one.Settings.IsOfRegisters ? [] : one.Settings.Rules,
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
        .. record.Settings.IsOfRegisters ? [] : Describe(record.Settings),
        .. record.Strangers.Select(static silo => $"  without these settings: silo {ShellText.Escape(silo)}"),
        record.LastSweep is { } sweep
            ? $"  last sweep at {sweep.At:u}: {sweep.Deleted:N0} deleted, {sweep.Expiring:N0} not due yet, " +
                $"{sweep.Failed:N0} failed"
            : "  no sweep has ended yet",
    ];

    private static async Task<int> SetPauseAsync(CommandContext context, ExpiryPause pause)
    {
        await using var service = await context.ConnectDirectAsync();
        var found = await ControlOf(context, service).SetPauseAsync(pause, context.Token);
        return context.Finish(
            found is [] ? ExitCodes.Absent : ExitCodes.Applied,
            new { storages = found.Select(static one => new { one.Settings.Service, one.Settings.Storage }) },
            found.Select(one => $"{NameOf(one.Settings)}: " + (pause != ExpiryPause.None ? "paused."
                : one.Pause == ExpiryPause.None ? "was not paused."
                : "resumed.")).DefaultIfEmpty(None));
    }
}
