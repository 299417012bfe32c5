using System.CommandLine;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>Says what a setting of expiry would delete, by the rules of the sweep. It changes nothing.</summary>
internal sealed class ExpiryPreview(CommandContext context, IRegisterClient registers)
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
        var records = ExpiryCommand.Select(context, await ExpiryRecords.ReadAsync(service.Client, context.Token));
        if (records is [] && age is null)
        {
            throw new CommandFailedException(
                ExitCodes.Absent, "The silos have no setting of expiry for such a storage. Try one with --after.");
        }

        var preview = new ExpiryPreview(context, service.Registers);
        var (lines, storages) = (new List<string>(), new List<object>());
        foreach (var stored in records.DefaultIfEmpty(NewRecord(context)))
        {
            var record = WithAge(context, stored, age);
            var counts = await preview.CountAsync(record);
            lines.AddRange(Describe(record.Settings, counts).Concat(Warn(context, stored, counts)));
            storages.Add(new { record.Settings.Service, record.Settings.Storage, record.Settings.Rules, counts });
        }

        return context.Finish(
            preview._unreadable == 0 ? ExitCodes.Applied : ExitCodes.Problems,
            new { storages, states = preview._listed, unreadable = preview._unreadable },
            [.. lines, "Nothing was changed."]);
    }

    private static TimeSpan ReadAge(string text) =>
        DurationText.Read(text) is { } age && age >= AgeRule.AgeMin && age <= AgeRule.AgeMax
            ? TimeSpan.FromSeconds(Math.Ceiling(age.TotalSeconds))
            : throw CommandFailedException.Usage(
                $"--after is {ShellText.Quote(text)}, but must be a time of 10 s to 10,000 days, such as 30d or 12h.");

    private static ExpiryRecord NewRecord(CommandContext context) => new(new(
        GlobalOptions.FindServiceId(context) ?? "default",
        context.Get(ExpiryCommand.Storage) ?? "Default",
        (context.Get(KeyPrefix) ?? ReservedKeys.Grains).TrimEnd('/'),
        IsMoving: false,
        Rules: []));

    private static ExpiryRecord WithAge(CommandContext context, ExpiryRecord record, TimeSpan? age)
    {
        if (context.Get(KeyPrefix)?.TrimEnd('/') is { } prefix && prefix != record.Settings.KeyPrefix)
        {
            throw CommandFailedException.Usage(
                $"{ExpiryCommand.NameOf(record.Settings)} has another KeyPrefix than {ShellText.Quote(prefix)}. Name " +
                "the storage with --storage.");
        }

        var types = context.Get(GrainType) is { } type ? GrainScope.SpellType(type) : new string?[] { null };
        var tried = age is null ? [] : types.Select(one => new AgeRule(one, context.Get(State), age.Value));
        var rules = tried.UnionBy(record.Settings.Rules, static rule => (rule.Type, rule.State));
        return record with { Settings = record.Settings with { Rules = [.. rules] } };
    }

    private static IEnumerable<string> Describe(ExpirySettings settings, List<StateCount> counts)
    {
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
            $"{ExpiryCommand.NameOf(settings)}:",
            .. ExpiryCommand.Describe(settings with { Rules = [.. used] }),
            .. counts is []
                ? [$"There are no such states under {ShellText.Quote(settings.DataPrefix)}. {Check}"]
                : table.Lines(),
        ];
    }

    /// <summary>A rule with a misspelled name leaves its states to a wider rule.</summary>
    private static IEnumerable<string> Warn(CommandContext context, ExpiryRecord record, List<StateCount> counts) =>
    [
        .. from rule in context.Get(GrainType) is null ? record.Settings.Rules : []
           where rule.Type is not null
               && !counts.Exists(one => one.Type == rule.Type && (rule.State ?? one.State) == one.State)
           select ShellText.Escape($"The rule for {rule.Type}, {rule.State ?? "all states"} matches no stored state.") +
               " Check its names.",
        .. ExpiryClock.FindRest(record, record.Settings, record.Strangers) is { } rest ? [$"Expiry rests. {rest}"]
            : Array.Empty<string>(),
    ];

    private async Task<List<StateCount>> CountAsync(ExpiryRecord record)
    {
        var types = context.Get(GrainType) is { } type ? GrainScope.SpellType(type) : null;
        var now = registers.Time.GetUtcNow();
        var scope = record.Settings with
        {
            Rules = [.. (types ?? new string?[] { null }).Select(static one => new AgeRule(one, null, AgeRule.AgeMin))],
        };
        var counts = new Dictionary<(string, string), StateCount>();
        await foreach (var state in scope.ListScopes().ToAsyncEnumerable().SelectMany(ListAsync).Where(
            one => types?.Contains(one.Type) != false && (context.Get(State) ?? one.State) == one.State))
        {
            var count = counts.GetValueOrDefault((state.Type, state.State)) ?? new(state.Type, state.State, 0, 0, 0);
            var left = state.FindTimeLeft(record);
            counts[(state.Type, state.State)] = left is null ? count with { NotCovered = count.NotCovered + 1 }
                : left == TimeSpan.Zero ? count with { DueNow = count.DueNow + 1 }
                : count with { DueLater = count.DueLater + 1 };
            if (left is not null && context.Get(List))
            {
                Show(state.Register.Key.Text, now + left.Value);
            }
        }

        return [.. counts.Values.OrderBy(static one => $"{one.Type}/{one.State}", StringComparer.Ordinal)];
    }

    private void Show(string key, DateTimeOffset due)
    {
        if (context.Printer.Json)
        {
            _listed.Add(new { key, due });
        }
        else
        {
            context.Printer.Line($"{ShellText.Escape(key)}\t{due:u}");
        }
    }

    private async IAsyncEnumerable<ScannedState> ListAsync(SweepScope scope)
    {
        var query = new ListQuery(scope.Prefix) { WithValues = true };
        var all = registers.ListReadableAsync(query, one => Skip(one.Key, one.Problem), context.Token);
        await foreach (var register in all)
        {
            ScannedState? state = null;
            try
            {
                state = await ScannedState.ReadAsync(registers, register, context.Token);
            }
            catch (InvalidDataException failure)
            {
                Skip(register.Key, failure.Message);
            }

            if (state is not null)
            {
                yield return state;
            }
        }
    }

    private void Skip(RegisterKey key, string problem)
    {
        _unreadable++;
        context.Printer.Note($"Register {ShellText.Quote(key.Text)} cannot be read, and never expires: {problem}");
    }

    private sealed record StateCount(string Type, string State, long DueNow, long DueLater, long NotCovered);
}
