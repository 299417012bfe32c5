using System.CommandLine;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>Prints what a setting of expiry would delete.</summary>
internal sealed class ExpiryPreview(CommandContext context)
{
    private const string Check = "Check --grain-type, --state and --service-id.";

    private static readonly Option<string?> After = new("--after")
    {
        Description = "The age to try, such as 30d or 12h. It replaces the silos' rule for the same states. Default: " +
            "the silos' settings.",
        HelpName = "TIME",
    };

    private static readonly Option<string?> GrainType = new("--grain-type")
    {
        Description = "Only this grain type. With --after, the rule names it.",
        HelpName = "TYPE",
    };

    private static readonly Option<string?> State = new("--state")
    {
        Description = "Only the states with this name; needs --grain-type. With --after, the rule names it, and so " +
            "covers older states too.",
        HelpName = "NAME",
    };

    private static readonly Option<string?> KeyPrefix = new("--key-prefix")
    {
        Description = "The KeyPrefix of a storage that has had no setting of expiry yet. Default: grains.",
        HelpName = "TEXT",
    };

    private static readonly Option<bool> List = new("--list")
    {
        Description = "Also prints each state that expires: key, tab, the time at which it is due.",
    };

    private readonly List<object> _listed = [];
    private long _unreadable;

    public static Command Create() => CommandLineProgram.Of(
        "preview",
        "Counts the states that a setting would delete now, those that it would delete later unless they are used, " +
        "and those that it does not cover. It reads all states of the storage, and changes nothing.",
        RunAsync,
        After,
        GrainType,
        State,
        ExpiryCommand.Storage,
        KeyPrefix,
        List);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var age = context.Get(After) is { } text ? ReadAge(text) : default(TimeSpan?);
        if (context.Get(State) is not null && context.Get(GrainType) is null)
        {
            throw CommandFailedException.Usage("--state needs --grain-type, as StateName needs GrainType in a rule.");
        }

        await using var service = await context.ConnectDirectAsync();
        var request = new ExpiryPreviewRequest
        {
            ExpireAfter = age,
            GrainType = context.Get(GrainType),
            StateName = context.Get(State),
            Storage = context.Get(ExpiryCommand.Storage),
            KeyPrefix = context.Get(KeyPrefix),
        };
        var preview = new ExpiryPreview(context);
        var forecast = new ExpiryForecast(service.Client, request, preview.Skip)
        {
            OnDue = context.Get(List) ? preview.Show : null,
        };
        var found = await forecast.RunAsync(GlobalOptions.FindServiceId(context), context.Token);
        var lines = found.SelectMany(one => Describe(one).Concat(Warn(context, one.Stored, one.Counts)));
        var storages = found.Select(one => new { one.Tried.Service, one.Tried.Storage, one.Tried.Rules, one.Counts });
        return context.Finish(
            preview._unreadable == 0 ? ExitCodes.Applied : ExitCodes.Problems,
            new { storages, states = preview._listed, unreadable = preview._unreadable },
            [.. lines, "Nothing was changed."]);
    }

    private static TimeSpan ReadAge(string text) =>
        DurationText.Read(text) is { } age && age >= AgeRule.AgeMin && age <= AgeRule.AgeMax
            ? TimeSpan.FromSeconds(Math.Ceiling(age.TotalSeconds))
            : throw CommandFailedException.Usage(
                $"--after is {ShellText.Quote(text)}, but must be a time of 10 s to 10,000 days, such as 30d or 12h." +
                DurationText.FindDoubt(text));

    private static IEnumerable<string> Describe(StorageForecast forecast)
    {
        var (_, settings, counts, service) = forecast;
        var table = new TextTable("grain type", "state", "due now", "due later", "not covered");
        counts.ForEach(one => table.Add(
            ShellText.Escape(one.Type),
            ShellText.Escape(one.State),
            $"{one.DueNow:N0}",
            $"{one.DueLater:N0}",
            $"{one.NotCovered:N0}"));

        // A class name stands for two spellings of the type, and at most one has states.
        var used = settings.Rules.Where(rule => rule.Type is null || counts.Exists(one => one.Type == rule.Type));
        return
        [
            $"{ExpiryControl.NameOf(settings)}:",
            .. ExpiryCommand.Describe(settings with { Rules = [.. used] }),
            .. counts is []
                ? [$"There are no such states under {ShellText.Quote(settings.DataPrefix)}. {Check}",
                    StoredGrains.DescribeTypes([service])]
                : table.Lines(),
        ];
    }

    /// <summary>A rule with a misspelled name leaves its states to a wider rule.</summary>
    private static IEnumerable<string> Warn(CommandContext context, ExpiryRecord record, List<ExpiryCount> counts) =>
    [
        .. from rule in context.Get(GrainType) is null ? record.Settings.Rules : []
           where rule.Type is not null
               && !counts.Exists(one => one.Type == rule.Type && (rule.State ?? one.State) == one.State)
           select ShellText.Escape($"The rule for {rule.Type}, {rule.State ?? "all states"} matches no stored state.") +
               " Check its names.",
        .. ExpiryClock.FindRest(record, record.Settings, record.Strangers) is { } rest ? [$"Expiry rests. {rest}"]
            : Array.Empty<string>(),
    ];

    private void Show(string key, DateTimeOffset due)
    {
        if (context.Printer.Json)
        {
            _listed.Add(new { key, due });
        }
        else
        {
            context.Printer.Line($"{PrintedKey.Write(key)}\t{due:u}");
        }
    }

    private void Skip(UnreadableRegister register)
    {
        _unreadable++;
        context.Printer.Note(
            $"Register {ShellText.Quote(register.Key.Text)} cannot be read, and never expires: {register.Problem}");
    }
}
