using System.CommandLine;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Registers.Healing;

namespace CasPaxos.Client;

/// <summary>Lets spares form teams and take their share.</summary>
internal static class GrowCommand
{
    private const int WaitSecondsMax = 86_400;

    private const string Draining =
        "Nodes are being drained. Finish that first, or run 'caspaxos cluster drain --cancel'.";

    private static readonly Option<int?> To = new("--to")
    {
        Description = "How many members the cluster shall have. Waits for the spares that are needed. Default: all " +
            "spares that are ready form teams of three.",
        HelpName = "NODES",
    };

    public static Option<int?> Rate { get; } = new("--rate")
    {
        Description = "Most registers that are copied in a second. Default: the last rate of a hand-over under way. " +
            "Otherwise what the application leaves.",
    };

    public static Option<int> Wait { get; } = new("--wait")
    {
        Description = $"Longest wait while nothing moves, for example for a node that is down; 0 to {WaitSecondsMax}.",
        HelpName = "SECONDS",
        DefaultValueFactory = static _ => 120,
    };

    public static Option<bool> DryRun { get; } = new("--dry-run")
    {
        Description = "Says what would happen, and changes nothing.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "grow",
        "Forms teams of spares, and gives each team an equal share of the registers. Clients continue to work. " +
        "Afterwards, no earlier release can use the cluster.",
        RunAsync,
        To,
        Rate,
        Wait,
        DryRun);

    /// <summary>Reads the options that growing and draining share.</summary>
    public static (int? Rate, TimeSpan Patience) ReadPace(CommandContext context) =>
        context.Get(Wait) is < 0 or > WaitSecondsMax
            ? throw CommandFailedException.Usage($"--wait is {context.Get(Wait)}, but must be 0 to {WaitSecondsMax}.")
            : (Job.ReadRate(context, Rate), TimeSpan.FromSeconds(context.Get(Wait)));

    public static CommandFailedException Refuse(string why) =>
        new(ExitCodes.Refused, $"Refused, nothing was changed. {why}");

    private static async Task<int> RunAsync(CommandContext context)
    {
        var (rate, patience) = ReadPace(context);
        await using var service = await context.ConnectDirectAsync();
        var run = new GrowthRun(context, service, rate, patience);
        var (view, healing) = await run.LookAsync();
        var (members, spares) = (view.Record.Configuration.After.Count, CountSpares(view, healing));
        var wanted = context.Get(To) ?? members + (spares / Team.Size * Team.Size);
        if (FindRefusal(view, healing, members, wanted) is { } refusal)
        {
            throw Refuse(refusal);
        }

        var first = view.Record.Change is null ? Plan(view, healing) : new HealingStep.Warn("A change is under way.");
        if (first is null && context.Get(To) is null)
        {
            throw Refuse(ExplainLack(spares, Team.Size));
        }

        if (context.Get(DryRun))
        {
            var teams = (first as HealingStep.Form)?.Teams ?? [];
            return context.Finish(
                ExitCodes.Applied,
                new { members, wanted, teams, obstacle = (first as HealingStep.Warn)?.Why },
                [
                    $"The cluster has {members} members, and would have {wanted}.",
                    .. teams.Select(static team => $"New team: {string.Join(", ", team)}"),
                    .. first is HealingStep.Warn ? [$"It would wait: {first.Why}"] : Array.Empty<string>(),
                    "Nothing was changed.",
                ]);
        }

        await run.RunAsync(Plan);
        return ExitCodes.Applied;

        HealingStep? Plan(HealingView now, HealingRecord record)
        {
            if (Drains.IsUnderWay(now.Record.Configuration, record.ToWishes()))
            {
                throw new CommandFailedException(ExitCodes.Refused, $"Growing has stopped. {Draining}");
            }

            var (lacking, ready) = (wanted - now.Record.Configuration.Slots, CountSpares(now, record));
            var wishes = record.ToWishes() with { MayGrow = lacking > 0, SparesKept = ready - lacking };
            return lacking > ready
                ? new HealingStep.Warn(ExplainLack(ready, lacking))
                : Growth.Plan(now, wishes, run.MayShareMachine);
        }
    }

    private static int CountSpares(HealingView view, HealingRecord healing) =>
        Growth.FindSpares(view, healing.Draining).Count;

    private static string ExplainLack(int ready, int needed) =>
        $"{ready} spares are ready, but {needed} are needed. Start further nodes with the setting CanBeSpare. " +
        "'caspaxos cluster auto' lists them.";

    private static string? FindRefusal(HealingView view, HealingRecord healing, int members, int wanted) =>
        wanted < members
            ? $"--to is {wanted}, but the cluster has {members} members. 'caspaxos cluster drain' removes nodes."
        : (wanted - members) % Team.Size is > 0 and var rest
            ? $"--to is {wanted}, but the cluster has {members} members, and grows by teams of {Team.Size}. Use " +
                $"{wanted - rest} or {wanted - rest + Team.Size}."
        : view.Record.Configuration.Teams.Length + ((wanted - members) / Team.Size) > PartitionMap.TeamsMax
            ? $"--to is {wanted}, but a cluster has at most {PartitionMap.TeamsMax} teams of {Team.Size}."
        : view.Members.FirstOrDefault(static member => !member.IsNode) is { } database
            ? $"Only a cluster of nodes can grow, but slot {database.Slot} is no node. Use 'caspaxos cluster move-to'."
        : Drains.IsUnderWay(view.Record.Configuration, healing.ToWishes()) ? Draining
        : null;
}
