using CasPaxos.Healing;

namespace CasPaxos.Simulation.Healing;

/// <summary>Sees what the planner sees, and judges its steps. It shares no code with the planner.</summary>
internal sealed class HealingJudge
{
    public static readonly TimeSpan ReplaceAfter = TimeSpan.FromSeconds(90);
    public static readonly TimeSpan KeepFor = TimeSpan.FromMinutes(5);

    /// <summary>For each store, the latest time at which it may have served, as far as the planner knows.</summary>
    private readonly Dictionary<Guid, TimeSpan> _doubtAt = [];
    private TimeSpan _lookedAt;

    public string? Violation { get; private set; }

    public void Require(bool holds, string otherwise) => Violation ??= holds ? null : otherwise;

    public void Judge(HealingView view, HealingStep? step, TimeSpan now)
    {
        var configuration = view.Record.Configuration;
        var hasQuorum = configuration.IsReadQuorum(view.Members.Where(static member => member.Serves)
            .Aggregate(default(SlotSet), static (slots, member) => slots.With(member.Slot)));
        var isBlind = !hasQuorum || now - _lookedAt > HealingPlanner.GapMax;
        foreach (var member in view.Members.Where(member => member.Serves || isBlind))
        {
            _doubtAt[configuration.Incarnations[member.Slot]] = now;
        }

        _lookedAt = now;
        Require(step is null || hasQuorum, "a step is taken without a quorum");
        Require(step is not HealingStep.TakeBack || view.Record.Change?.By == HealingPlanner.Name,
            "the change of an operator is taken back");
        if (step is HealingStep.Replace replace)
        {
            Judge(view, replace, now);
        }
    }

    /// <summary>Checks a cluster that has had no fault for a long time.</summary>
    public void JudgeRest(HealingView view)
    {
        var spares = view.Empty.Where(static node => node is { IsSpare: true, FreeBytes: > HealingRun.Bytes })
            .Where(node => view.Members.All(member => member.Machine != node.Machine)).ToList();
        var zones = view.Members.Where(static member => member.Serves).ToLookup(static member => member.Zone);
        var crowded = zones.Max(static zone => zone.Count());
        Require(view.Record.Change is null, "a change does not end");
        if (view.Members.All(static member => member.Serves))
        {
            Require(
                view.Members.Count - crowded >= view.Record.Configuration.ReadQuorum
                || spares.TrueForAll(spare => zones[spare.Zone].Count() + 1 >= crowded),
                "one zone can stop the cluster although a spare could help");
        }
        else
        {
            Require(spares.Count == 0, "a member stays dead although there is a spare");
        }
    }

    private void Judge(HealingView view, HealingStep.Replace step, TimeSpan now)
    {
        var member = view.Record.Configuration.Members[step.Slot];
        var node = view.Empty.First(one => one.Address == step.Address);
        Require(node.FreeBytes > HealingRun.Bytes, "a node without room is chosen");
        Require(view.Members.All(one => one.Machine != node.Machine), "two members are put on one machine");
        if (member.Address == step.Address)
        {
            return;
        }

        Require(node.IsSpare, "a node that is no spare takes the place of another");
        Require(
            view.Members.All(static one => one.IsWell)
            || now - _doubtAt.GetValueOrDefault(member.Incarnation) >= ReplaceAfter,
            "a member is replaced before its time");
    }
}
