using CasPaxos.Healing;
using CasPaxos.Partitions;

namespace CasPaxos.Simulation.Growing;

/// <summary>Checks each step of the planner, and the cluster at rest (rule P11).</summary>
internal sealed class GrowthJudge(Fleet fleet)
{
    private const double ExcessMax = 1.2;

    /// <summary>After so many looks, the planner has seen a member silent for long enough.</summary>
    private static readonly int LooksOverdue = (int)(GrowthRun.ReplaceAfter / GrowthRun.Interval) + 2;

    private readonly HashSet<int> _partitions = []; // Moved since the teams have last changed.
    private Dictionary<int, int> _before = fleet.CountShares(); // When the present wish was made.
    private int _moved; // Since then.
    private bool _hasDissolved;
    private int _outage; // The last look at which a team had no quorum.

    /// <summary>The partitions in all finished hand-overs.</summary>
    public int Moved { get; private set; }

    /// <summary>The fewest that could have given equal shares after each wish.</summary>
    public int Minimum { get; private set; }

    /// <summary>The worst ratio of both for one wish.</summary>
    public double Excess { get; private set; }

    /// <summary>The teams that the operator wants to dissolve, and that still exist.</summary>
    public List<int> Named { get; set; } = [];

    private Configuration Configuration => fleet.Configuration;

    private List<int> Staying => Configuration.Map is { } map
        ? [.. map.Teams.Where(static team => !team.IsLeaving).Select(static team => team.Number)]
        : [0];

    /// <exception cref="InvalidOperationException">The condition does not hold.</exception>
    public static void Require(bool holds, string otherwise) =>
        _ = holds ? 0 : throw new InvalidOperationException(otherwise);

    /// <summary>Called before the change under way is finished.</summary>
    public void Finishes()
    {
        foreach (var (partition, _) in (Configuration.Map?.Holders ?? []).Index().Where(one => one.Item.IsMoving))
        {
            Require(_partitions.Add(partition), "A partition moves twice.");
            _moved++;
        }
    }

    /// <summary>Called before a step is taken.</summary>
    public void Plans(HealingView view, Wishes wishes, HealingStep? step)
    {
        CheckHealing(view, wishes, step);
        Require(
            !Configuration.IsJoint || step is null or HealingStep.Warn or HealingStep.TakeBack,
            "A step is planned during a change.");
        Require(
            step is HealingStep.TakeBack || !Configuration.Teams[0].IsReadQuorum(fleet.FindServing())
            || !Configuration.Joint.Any(one => one.Holder.IsMoving && !Staying.Union(Named).Contains(one.Holder.Team)),
            "The hand-over of a cancelled drain goes on.");
        switch (step)
        {
            case HealingStep.Mark mark:
                Require(!mark.Leaving.Except(Named).Any(), "A team is drained that nobody has named.");
                EndWish();
                break;
            case HealingStep.Replace replace:
                Require(!wishes.Draining.Contains(replace.Address), "A drained node joins.");
                break;
            case HealingStep.Form form:
                CheckTeams(view, wishes, form);
                break;
            case HealingStep.HandOver handOver:
                CheckShares(handOver);
                break;
            case HealingStep.Dissolve dissolve:
                Require(dissolve.Teams.All(Named.Remove), "A team is dissolved that nobody has named.");
                _hasDissolved = true;
                break;
        }
    }

    /// <summary>Called when all nodes that return are back, and the planner does nothing.</summary>
    public void Rests(HealingView view, Wishes wishes)
    {
        var shares = Configuration.Teams.Select(team => Configuration.Map?.CountOf(team.Holder.Team) ?? 0).ToList();
        var spares = view.Empty.ExceptBy(wishes.Draining, static node => node.Address).ToList();
        var zones = spares.Select(static node => node.Zone).ToHashSet();
        Require(shares.Max() - shares.Min() <= 1, $"At rest, teams have {shares.Min()} to {shares.Max()} partitions.");
        Require(Named.Count == 0, "At rest, a drained team exists.");
        Require(view.Members.All(static member => member.Serves), "At rest, a member is dead.");
        Require(Configuration.Map?.Teams.Any(static team => team.HasLeftovers) != true, "At rest, leftovers remain.");
        Require(
            !Configuration.Members.Any(member => wishes.Draining.Contains(member.Address)),
            "At rest, a drained node is a member.");
        Require(
            !wishes.MayGrow || spares.Count - wishes.SparesKept < Team.Size || zones.Count < ZonesOfHome().Count,
            $"At rest, {spares.Count} spares could form a team.");
        Require(
            Configuration.Teams.Select(ZonesOf).All(own => own.Count == Team.Size || zones.IsSubsetOf(own)),
            "At rest, a team has two members in one zone, and a spare is in a zone that it lacks.");
        EndWish();
    }

    private HashSet<string> ZonesOf(Configuration team) => [.. team.All.ToList().Select(slot => fleet[slot].Zone)];

    private HashSet<string> ZonesOfHome() => ZonesOf(Configuration.Teams[0]);

    private void CheckHealing(HealingView view, Wishes wishes, HealingStep? step)
    {
        var (silent, serving) = (view.Members.Where(static member => !member.Serves).ToList(), fleet.FindServing());
        _outage = Configuration.Teams.All(team => team.IsReadQuorum(serving)) ? _outage : fleet.Now;
        var shares = fleet.CountShares();
        var needed = SlotSet.UnionOf(Configuration.Teams
            .Where(team => shares.ContainsKey(team.Holder.Team) || team.Halves[0].IsReadQuorum(serving))
            .Select(static team => team.All));
        if (needed.Except(serving).Count is >= 3 and var down && 3 * down >= needed.Count)
        {
            Require(
                step is not HealingStep.Replace(var slot, _, _) || wishes.Draining.Contains(fleet[slot].Address),
                $"A member is replaced while {silent.Count} are silent.");
        }
        else if (Configuration.Teams.All(static team => !team.IsJoint)
            && silent.Exists(member => fleet.Now - Math.Max(_outage, fleet[member.Slot].DownFrom) >= LooksOverdue)
            && view.Empty.Select(node => fleet[node.Address]).Any(
                node => Math.Max(node.UpFrom, node.EmptyFrom) < fleet.Now && !wishes.Draining.Contains(node.Address)))
        {
            Require(
                step is HealingStep.TakeBack || (step is HealingStep.Replace(var slot, _, _) && !fleet.Serves(slot)),
                $"A dead member could be replaced, but the planner says: {step?.Why ?? "Nothing is to do."}");
        }
    }

    private void CheckTeams(HealingView view, Wishes wishes, HealingStep.Form form)
    {
        var serving = Configuration.Teams[0].All.ToList().Where(fleet.Serves);
        var zones = serving.DistinctBy(slot => fleet[slot].Zone).Count();
        Require(wishes.MayGrow, "A team is formed without an operator's consent.");
        Require(view.Empty.Count - (form.Teams.Count * Team.Size) >= wishes.SparesKept, "Too few spares are kept.");
        Require(
            form.Teams.All(team => team.DistinctBy(address => fleet[address].Zone).Count() >= zones),
            "A new team is in fewer zones than home.");

        // The planner cannot wait for nodes that a drain frees later, or that are down. So they are a new wish to grow.
        if (_hasDissolved || form.Teams.SelectMany(static team => team).Any(address => fleet[address].HasFailed))
        {
            EndWish();
        }

        _partitions.Clear();
    }

    private void CheckShares(HealingStep.HandOver step)
    {
        var (shares, staying) = (fleet.CountShares(), Staying);
        var share = (double)Partition.Count / staying.Count;
        foreach (var (team, count) in step.Takers.CountBy(one => Configuration.Map!.Holders[one.Key].Team))
        {
            Require(!staying.Contains(team) || shares[team] - count > share - 1, "A team gives more than its surplus.");
        }

        foreach (var (team, count) in step.Takers.CountBy(static one => one.Value))
        {
            Require(
                staying.Contains(team) && shares.GetValueOrDefault(team) + count < share + 1,
                "A team takes more than its share.");
        }
    }

    private void EndWish()
    {
        var had = Staying.ConvertAll(team => _before.GetValueOrDefault(team));
        var (share, larger) = Math.DivRem(Partition.Count, had.Count);
        var kept = had.Sum(count => Math.Min(count, share)) + Math.Min(larger, had.Count(count => count > share));
        var minimum = Partition.Count - kept;
        Require(_moved <= ExcessMax * minimum, $"{_moved} partitions have moved, but {minimum} were enough.");

        // A drain that is cancelled has moved less.
        (Moved, Minimum) = (Moved + _moved, Minimum + Math.Min(minimum, _moved));
        Excess = Math.Max(Excess, (double)_moved / Math.Max(1, minimum));
        (_before, _moved, _hasDissolved) = (fleet.CountShares(), 0, false);
        _partitions.Clear();
    }
}
