using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Healing;

namespace CasPaxos.Orleans.Admin;

/// <summary>Lets spares form teams and take their share.</summary>
internal sealed class GrowPlan(GrowthRun run, int members, int wanted)
{
    private const string Draining =
        "Nodes are being drained. Finish that first, or run 'caspaxos cluster drain --cancel'.";

    public int Members => members;

    public int Wanted => wanted;

    /// <summary>The first step; null if the cluster has its size already.</summary>
    public HealingStep? First { get; private set; }

    /// <summary>Changes nothing.</summary>
    /// <param name="run">Takes the steps.</param>
    /// <param name="to">How many members the cluster shall have; null for all that are ready.</param>
    /// <exception cref="AdminException">The cluster cannot grow like this.</exception>
    public static async Task<GrowPlan> MakeAsync(GrowthRun run, int? to)
    {
        var (view, healing) = await run.LookAsync();
        var (members, spares) = (view.Record.Configuration.After.Count, CountSpares(view, healing));
        var wanted = to ?? members + (spares / Team.Size * Team.Size);
        if (FindRefusal(view, healing, members, wanted) is { } refusal)
        {
            throw AdminException.Refuse(refusal);
        }

        var plan = new GrowPlan(run, members, wanted);
        plan.First = view.Record.Change is null
            ? plan.Plan(view, healing)
            : new HealingStep.Warn("A change is under way.");
        if (plan.First is null && to is null)
        {
            throw AdminException.Refuse(ExplainLack(spares, Team.Size));
        }

        return plan;
    }

    public IEnumerable<string> Describe() =>
    [
        $"The cluster has {members} members, and would have {wanted}.",
        .. ((First as HealingStep.Form)?.Teams ?? []).Select(static team => $"New shard: {string.Join(", ", team)}"),
        .. First is HealingStep.Warn ? [$"It would wait: {First.Why}"] : Array.Empty<string>(),
    ];

    public Task<ConfigurationRecord> RunAsync() => run.RunAsync(Plan);

    private HealingStep? Plan(HealingView now, HealingRecord record)
    {
        if (Drains.IsUnderWay(now.Record.Configuration, record.ToWishes()))
        {
            throw new AdminException(AdminFailure.Refused, $"Growing has stopped. {Draining}");
        }

        var (lacking, ready) = (wanted - now.Record.Configuration.Slots, CountSpares(now, record));
        var wishes = record.ToWishes() with { MayGrow = lacking > 0, SparesKept = ready - lacking };
        return lacking > ready
            ? new HealingStep.Warn(ExplainLack(ready, lacking))
            : Growth.Plan(now, wishes, run.MayShareMachine);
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
            ? $"--to is {wanted}, but the cluster has {members} members, and grows by shards of {Team.Size}. Use " +
                $"{wanted - rest} or {wanted - rest + Team.Size}."
        : view.Record.Configuration.Teams.Length + ((wanted - members) / Team.Size) > PartitionMap.TeamsMax
            ? $"--to is {wanted}, but a cluster has at most {PartitionMap.TeamsMax} shards of {Team.Size}."
        : view.Members.FirstOrDefault(static member => !member.IsNode) is { } database
            ? $"Only a cluster of nodes can grow, but replica {database.Slot} is not a node. Use " +
                "'caspaxos cluster move-to'."
        : Drains.IsUnderWay(view.Record.Configuration, healing.ToWishes()) ? Draining
        : null;
}
