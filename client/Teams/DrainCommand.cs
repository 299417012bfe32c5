using System.CommandLine;
using CasPaxos.Grpc;
using CasPaxos.Healing;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Teams;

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
        var request = new DrainRequest(ReadNodes(context), context.Get(Teams) ?? []);
        var cancels = context.Get(Cancel);
        if (cancels == (request.Nodes.Count + request.Teams.Count > 0))
        {
            throw CommandFailedException.Usage("Name the nodes, or their --team. Or use --cancel alone.");
        }

        await using var service = await context.ConnectDirectAsync();
        var run = new GrowthRun(context, service, rate, patience);
        var (view, healing) = await run.LookAsync();
        if (context.Get(GrowCommand.DryRun))
        {
            return Preview(context, view, Intend(healing).ToWishes());
        }

        var draining = (await run.RecordAsync(Intend)).Draining;
        await run.RunAsync((now, record) => Plan(now, record.ToWishes(), draining, run.MayShareMachine));
        context.Printer.Note(
            cancels ? "No node is drained."
            : draining.Count == 0 ? "The team is dissolved already."
            : $"These nodes may be removed: {string.Join(", ", draining)}");
        await run.RecordAsync(request.Close);
        return ExitCodes.Applied;

        HealingRecord Intend(HealingRecord record)
        {
            try
            {
                return cancels ? DrainRequest.Cancel(record) : request.AddTo(record, view);
            }
            catch (InvalidOperationException refused)
            {
                throw GrowCommand.Refuse(refused.Message);
            }
        }
    }

    /// <summary>Follows the recorded wishes, which another command may have changed since this one began.</summary>
    private static HealingStep? Plan(HealingView view, Wishes wishes, IReadOnlyList<string> own, bool mayShareMachine)
    {
        var configuration = view.Record.Configuration;
        if (own.Except(wishes.Draining).Any(node => configuration.Members.Any(member => member.Address == node)))
        {
            throw new CommandFailedException(
                ExitCodes.Refused, "The drain was cancelled. Remove no node. Repeat the command to begin again.");
        }

        // Once the nodes have left, the trouble of some other team does not make the drain fail.
        var step = Growth.Plan(view, wishes with { MayGrow = false }, mayShareMachine);
        return step is HealingStep.Warn && own.Count > 0 && !Drains.IsUnderWay(configuration, wishes) ? null : step;
    }

    private static int Preview(CommandContext context, HealingView view, Wishes wishes)
    {
        var (draining, leaving) = (wishes.Draining, Drains.FindLeaving(view.Record.Configuration, wishes));
        var freed = Drains.MembersOf(view.Record.Configuration, leaving).Select(static member => member.Address);
        string[] ending =
            Drains.FindTakeBack(view.Record, wishes) is null ? [] : ["The change under way would be taken back."];
        return context.Finish(
            ExitCodes.Applied,
            new { draining, leaving },
            [
                .. ending,
                .. draining.Select(static node => $"{node} would be drained."),
                .. leaving.Select(static team => $"Team {team} would give its share away, and be dissolved."),
                .. freed.Except(draining)
                    .Select(static node => $"{node} would become a spare, and may replace a drained member."),
                .. view.Members.Where(static member => !member.Serves)
                    .Select(static member => $"Slot {member.Slot} does not serve, so the drain may wait."),
                "Nothing was changed.",
            ]);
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
}
