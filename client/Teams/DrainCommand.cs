using System.CommandLine;
using CasPaxos.Grpc;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Registers.Healing;

namespace CasPaxos.Client;

/// <summary>Empties nodes, so that they can be removed.</summary>
internal static class DrainCommand
{
    private static readonly Argument<string[]> Nodes = new("NODE")
    {
        Description = "The addresses of the nodes, as 'caspaxos cluster show' prints them.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private static readonly Option<int[]> Teams =
        new("--team") { Description = "All nodes of this team. May be repeated." };

    private static readonly Option<bool> Cancel = new("--cancel")
    {
        Description = "Ends all draining. Teams that still exist get their share again, and drained nodes are spares.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "drain",
        "Moves all registers off some nodes, which may then be removed. Spares take their places, or else the " +
        "cluster gets fewer teams. Clients continue to work.",
        RunAsync,
        Nodes,
        Teams,
        Cancel,
        GrowCommand.Rate,
        GrowCommand.Wait,
        GrowCommand.DryRun);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var (rate, patience) = GrowCommand.ReadPace(context);
        var (named, cancels) = (ReadNodes(context), context.Get(Cancel));
        if (cancels == (named.Count > 0 || context.Get(Teams) is [_, ..]))
        {
            throw CommandFailedException.Usage("Name the nodes, or their --team. Or use --cancel alone.");
        }

        await using var service = await context.ConnectDirectAsync();
        var run = new GrowthRun(context, service, rate, patience);
        var (view, healing) = await run.LookAsync();
        List<string> draining = cancels ? [] : [.. healing.Draining.Union(Resolve(context, named, view, healing))];
        var leaving = ChooseLeaving(view, healing, draining).Order().ToList();
        if (context.Get(GrowCommand.DryRun))
        {
            return context.Finish(
                ExitCodes.Applied,
                new { draining, leaving },
                [
                    .. draining.Select(static node => $"{node} would be drained."),
                    .. leaving.Select(static team => $"Team {team} would give its share away, and be dissolved."),
                    .. FindFreed(view.Record.Configuration, leaving).Except(draining)
                        .Select(static node => $"{node} would become a spare, and may replace a drained member."),
                    .. view.Members.Where(static member => !member.Serves)
                        .Select(static member => $"Slot {member.Slot} does not serve, so the drain may wait."),
                    "Nothing was changed.",
                ]);
        }

        // The teams first. Otherwise a silo could replace their members by spares, one after the other.
        var mark = new HealingStep.Mark(leaving, "They are drained.");
        await run.RunAsync((now, _) => IsMarked(now.Record.Configuration, leaving) ? null : mark, isFinal: false);
        await ClusterCommand.DecideAsync(
            HealingRecord.ChangeAsync(service.Client, record => record with { Draining = draining }, context.Token));
        await run.RunAsync((now, _) => Growth.Plan(now, new Wishes(MayGrow: false, draining), run.MayShareMachine));
        context.Printer.Note(
            cancels ? "No node is drained." : $"These nodes may be removed: {string.Join(", ", draining)}");
        return ExitCodes.Applied;
    }

    private static IEnumerable<string> FindFreed(Configuration configuration, List<int> leaving) => configuration.Teams
        .Where(team => leaving.Contains(team.Holder.Team))
        .SelectMany(static team => team.All.ToList())
        .Select(slot => configuration.Members[slot].Address).OfType<string>();

    private static bool IsMarked(Configuration configuration, List<int> leaving) =>
        (configuration.Map?.Teams ?? []).All(team => team.IsLeaving == leaving.Contains(team.Number));

    private static List<int> ChooseLeaving(HealingView view, HealingRecord healing, List<string> draining)
    {
        var configuration = view.Record.Configuration;

        // An earlier run has chosen. The nodes that it has freed may not be spares yet.
        return draining.Count > 0 && draining.TrueForAll(healing.Draining.Contains)
            ? [.. (configuration.Map?.Teams ?? []).Where(team => team.IsLeaving).Select(team => team.Number)]
            : Growth.ChooseLeaving(configuration, draining, Growth.FindSpares(view, draining).Count)
                ?? throw GrowCommand.Refuse(
                    $"Team 0 keeps its {configuration.Teams[0].Slots} members, and too few other nodes would be " +
                    "left. Start spares, or name fewer nodes.");
    }

    private static List<string> ReadNodes(CommandContext context) =>
    [
        .. (context.Get(Nodes) ?? [])
            .SelectMany(
                static text => text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .Select(static text => NodeAccess.IsAddress(text) && Uri.TryCreate(text, UriKind.Absolute, out var address)
                ? NodeAddress.Of(address)
                : throw CommandFailedException.Usage("A node is named by an address like http://node3:7070.")),
    ];

    private static List<string> Resolve(
        CommandContext context, List<string> named, HealingView view, HealingRecord healing)
    {
        var configuration = view.Record.Configuration;
        var known = configuration.Members.Select(static member => member.Address)
            .Concat(healing.Spares).Concat(healing.Draining);
        if (named.Except(known).FirstOrDefault() is { } unknown)
        {
            throw GrowCommand.Refuse($"{unknown} is no member and no spare. 'caspaxos cluster auto' lists them.");
        }

        var teams = configuration.Teams.ToDictionary(static team => team.Holder.Team);
        return
        [
            .. named,
            .. (context.Get(Teams) ?? []).SelectMany(number => teams.GetValueOrDefault(number)?.All.ToList()
                    ?? throw GrowCommand.Refuse(
                        $"The cluster has no team {number}, but only {string.Join(", ", teams.Keys)}."))
                .Select(slot => configuration.Members[slot].Address).OfType<string>(),
        ];
    }
}
