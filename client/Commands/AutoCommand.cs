using System.CommandLine;
using System.Text.Json.Serialization;
using CasPaxos.Healing;
using CasPaxos.Orleans.Validation;
using CasPaxos.Partitions;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Client;

/// <summary>Shows whether a cluster heals itself, and turns this on or off.</summary>
internal static class AutoCommand
{
    private static readonly Argument<string> Action = new Argument<string>("ACTION")
    {
        Description = "What to do. 'on' also ends a pause.",
        DefaultValueFactory = static _ => "show",
    }.AcceptOnlyFromAmong("show", "on", "off", "pause");

    private static readonly Option<string?> For = new("--for")
    {
        Description = "How long a pause lasts, such as 30m or 2h; at most 7 days.",
        HelpName = "TIME",
    };

    private static readonly Option<bool> Grow = new("--grow")
    {
        Description = "With 'on': spares form shards and take their share without a further command. 'on' " +
            "without it ends this.",
    };

    private static readonly Option<int?> Spares = new("--spares")
    {
        Description = "With --grow: so many spares form no shard, so that they can replace members. Default: 0.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "auto",
        "Shows whether the cluster replaces lost nodes and lets promoted databases rejoin by itself, with its zones " +
        "and spares. Or changes this.",
        RunAsync,
        Action,
        For,
        Grow,
        Spares);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var (action, pause) = (context.Get(Action), ReadPause(context));
        if ((context.Get(Grow) && action != "on")
            || (context.Get(Spares) is { } kept && (kept < 0 || !context.Get(Grow))))
        {
            throw CommandFailedException.Usage("Use 'caspaxos cluster auto on --grow --spares N', with 0 or more.");
        }

        await using var service = await context.ConnectDirectAsync();
        var commands = new HealingCommands(service.Client);
        var healing = await ClusterCommand.DecideAsync(action switch
        {
            "show" => HealingRecord.ReadAsync(service.Client, context.Token),
            "pause" => commands.PauseAsync(pause, Job.Operator, context.Token),
            _ when context.Get(Grow) => commands.LetGrowAsync(context.Get(Spares) ?? 0, Job.Operator, context.Token),
            _ => commands.SwitchAsync(on: action == "on", Job.Operator, context.Token),
        });
        var record = await new MembershipChanges(service.Client, new()).ReadAsync(context.Token);
        var view = await new HealingSurvey(service.StatusOfAsync, service.FindNode)
            .TakeAsync(record, healing.Spares, context.Token);
        if (!view.Members.Any(static member => member.IsNode))
        {
            healing = healing with { On = healing.On ?? true }; // Databases rejoin unless it was turned off.
        }

        var (now, nodes) = (TimeProvider.System.GetUtcNow(), Describe(view, healing).ToList());
        var pausedUntil = healing.PausedUntil > now ? healing.PausedUntil : null;
        var table = new TextTable("ADDRESS", "ROLE", "STATE", "ZONE");
        nodes.ForEach(node => table.Add(node.Address, node.Place, node.State, node.Zone ?? "-"));
        return context.Finish(
            ExitCodes.Applied,
            new { on = healing.On == true, pausedUntil, nodes, grows = healing.Grows },
            [healing.Describe(now), .. table.Lines(), .. Advise(view, healing)]);
    }

    private static TimeSpan ReadPause(CommandContext context) => (context.Get(Action), context.Get(For)) switch
    {
        ("pause", null) => throw CommandFailedException.Usage("--for is missing. Say how long, as in --for 2h."),
        ("pause", { } text) => DurationText.Read(text) is { Ticks: > 0 } time && time <= HealingCommands.PauseMax
            ? time
            : throw CommandFailedException.Usage(
                $"--for is '{ShellText.Escape(text)}', but must be a time with a unit, such as 30m or 2h, " +
                "above 0 and at most 7 days. For longer, use 'caspaxos cluster auto off'." +
                DurationText.FindDoubt(text)),
        (_, null) => TimeSpan.Zero,
        _ => throw CommandFailedException.Usage("--for belongs to 'caspaxos cluster auto pause'."),
    };

    private static IEnumerable<NodeLine> Describe(HealingView view, HealingRecord healing)
    {
        var (members, empty) = (view.Record.Configuration.Members, view.Empty.ToDictionary(static one => one.Address));
        foreach (var member in view.Members)
        {
            var address = members[member.Slot].Address ?? "-";
            var state = member.Serves ? "serves" : empty.ContainsKey(address) ? "empty" : "down";
            var line = new NodeLine(address, $"slot {member.Slot}", state, member.Zone, $"replica {member.Slot}");
            if (view.Record.Configuration is { Map: not null } grown)
            {
                var team = grown.TeamOf(member.Slot).Holder.Team;
                line = line with { Role = $"{line.Role}, team {team}", Place = $"{line.Place}, shard {team}" };
            }

            yield return line;
        }

        foreach (var spare in healing.Spares.Where(spare => members.All(member => member.Address != spare)))
        {
            var node = empty.GetValueOrDefault(spare);
            var state = node is not { IsSpare: true } ? "down"
                : healing.Draining.Contains(spare) ? "drained"
                : node.FreeBytes > view.Members.Max(static member => member.Bytes) ? "ready"
                : "too small";
            yield return new(spare, "spare", state, node?.Zone, "spare");
        }
    }

    private static IEnumerable<string> Advise(HealingView view, HealingRecord healing)
    {
        if (!view.Members.All(static member => member.IsNode))
        {
            yield return "Only nodes are replaced without a command. A lost database needs 'caspaxos cluster replace'.";
            yield return healing.AllowsRejoin(TimeProvider.System.GetUtcNow())
                ? "A promoted or restored database of PostgreSQL, MariaDB or MySQL rejoins by itself."
                : "A promoted or restored database does not rejoin now.";
        }

        if (healing.On == true && view.Members.Any(static member => member.IsNode)
            && !Describe(view, healing).Any(static node => node.State == "ready"))
        {
            yield return "No spare is ready, so a dead node is not replaced. One that returns empty is filled again.";
        }
    }

    /// <summary>Scripts read the role in JSON, so it has the words of JSON. The table shows the place.</summary>
    private sealed record NodeLine(
        string Address, string Role, string State, string? Zone, [property: JsonIgnore] string Place);
}
