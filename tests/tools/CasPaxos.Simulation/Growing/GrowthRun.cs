using System.Diagnostics;
using CasPaxos.Healing;
using CasPaxos.Partitions;

namespace CasPaxos.Simulation.Growing;

/// <summary>
/// Runs the planner of a cluster of 100 to 300 nodes (rule P11). Again and again, an operator adds or drains nodes, and
/// the cluster must come to rest while nodes and whole zones fail. No register is simulated.
/// </summary>
internal sealed class GrowthRun
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(50);

    public static readonly TimeSpan ReplaceAfter = TimeSpan.FromMinutes(2);

    private const int NodesMin = 100;
    private const int NodesMax = 300;
    private const int Rounds = 6;
    private const int LooksMax = 300;

    /// <summary>The planner waits for at most twice <see cref="ReplaceAfter"/>.</summary>
    private const int LooksAtRest = 7;

    private readonly SimulationRandom _random;
    private readonly ClusterPlanner _planner = new(ReplaceAfter);
    private Wishes _wishes;
    private int _work; // For so many looks, the change under way must still have its members.

    public GrowthRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _wishes = new Wishes(MayGrow: true, Draining: [], SparesKept: _random.Between(0, 4));
        Fleet = new Fleet(_random);
        Judge = new GrowthJudge(Fleet);
    }

    public Fleet Fleet { get; }

    public GrowthJudge Judge { get; }

    /// <summary>The most members that the cluster has had.</summary>
    public int Members { get; private set; }

    /// <summary>The real time of each planning step with at least 100 members. It decides nothing.</summary>
    public List<TimeSpan> PlanningTimes { get; } = [];

    private Configuration Configuration => Fleet.Configuration;

    /// <summary>True if no node is about to start or to return.</summary>
    private bool IsCalm => Fleet.Nodes.All(node => node.UpFrom <= Fleet.Now || node.UpFrom == int.MaxValue);

    /// <summary>Mutants call this method by reflection.</summary>
    public static (string? Violation, int Moved, int Minimum) Run(long seed)
    {
        var run = new GrowthRun(seed);
        return (run.FindViolation(), run.Judge.Moved, run.Judge.Minimum);
    }

    public string? FindViolation()
    {
        try
        {
            for (var round = 0; round < Rounds; round++)
            {
                var room = NodesMax - Fleet.Nodes.Count;
                if (round == 0)
                {
                    AddNodes(_random.Between(NodesMin + 20, room));
                }
                else if (_random.Chance(0.5) && room > 0)
                {
                    _wishes = _wishes with { MayGrow = _random.Chance(0.8) };
                    AddNodes(_random.Between(1, Math.Min(room, 60)));
                }
                else
                {
                    Drain();
                }

                Settle(accidents: _random.Between(0, 4));
            }

            return null;
        }
        catch (Exception failure) when (failure is InvalidOperationException or ArgumentException)
        {
            return $"At look {Fleet.Now}, with {Configuration.Slots} members: {failure.Message.TrimEnd('.')}";
        }
    }

    /// <summary>They start within two minutes, and the zones get unequal numbers.</summary>
    private void AddNodes(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var zone = _random.Chance(0.1) ? _random.Next(Fleet.Zones) : i % Fleet.Zones;
            Fleet.Start($"zone-{zone}", at: Fleet.Now + _random.Between(0, 2));
        }
    }

    /// <summary>Names single nodes and whole teams, as the command does.</summary>
    private void Drain()
    {
        var slots = Enumerable.Range(0, _random.Between(0, 8)).Select(_ => _random.Pick<int>([.. Configuration.All]))
            .Concat(Configuration.Teams.Skip(1).Where(_ => _random.Chance(0.04)).SelectMany(team => team.All.ToList()));
        List<string> draining = [.. slots.Select(slot => Fleet[slot].Address).Distinct()];
        if (Growth.ChooseLeaving(Configuration, draining, Growth.FindSpares(Fleet.Look(), draining).Count) is { } teams)
        {
            Wish(teams, draining);
        }
    }

    /// <summary>The command dies after its first write, so the planner must do all the rest (rule P13).</summary>
    private void Wish(List<int> leaving, List<string> draining)
    {
        Judge.Named = leaving;
        foreach (var node in _wishes.Draining.Select(address => Fleet[address]))
        {
            node.EmptyFrom = Math.Max(node.EmptyFrom, Fleet.Now); // Only now does the planner see it as a spare.
        }

        var stores = Drains.MembersOf(Configuration, leaving).Select(static member => member.Incarnation);
        _wishes = _wishes with { Draining = draining, Leaving = [.. stores] };
    }

    private void Settle(int accidents)
    {
        for (var (looks, idle) = (0, 0); idle < LooksAtRest; looks++, Fleet.Now++)
        {
            GrowthJudge.Require(looks < LooksMax, "The cluster does not come to rest.");
            if (accidents > 0 && _random.Chance(0.3))
            {
                accidents--;
                CauseAccident();
            }

            var epoch = Configuration.Epoch;
            Work();
            Plan();
            var isQuiet = epoch == Configuration.Epoch && !Configuration.IsJoint && accidents == 0 && IsCalm;
            idle = isQuiet ? idle + 1 : 0;
        }

        Judge.Rests(Fleet.Look(), _wishes);
        Fleet.Nodes.Where(static node => node.UpFrom == int.MaxValue).Select(static node => node.Address)
            .Concat(_wishes.Draining).ToList().ForEach(Fleet.Remove);
        Fleet.Nodes.ToList().ForEach(static node => node.HasFailed = false);
        _wishes = _wishes with { Draining = [] };
    }

    private void CauseAccident()
    {
        var slot = _random.Pick<int>([.. _random.Pick(Configuration.Teams.AsSpan()).All]);
        var (node, back) = (Fleet[slot], Fleet.Now + _random.Between(1, 12));
        switch (_random.Between(0, 9))
        {
            case 0 or 1:
                Fleet.Nodes.Where(one => one.Zone == node.Zone).ToList().ForEach(one => Stop(one, back));
                break;
            case 2 when _wishes.Draining.Count > 0:
                Wish(leaving: [], draining: []);
                break;
            case 3:
                Stop(_random.Pick<FleetNode>([.. Fleet.Nodes]), back);
                break;
            case < 7 when Configuration.TeamOf(slot).All.ToList().TrueForAll(Fleet.Serves):
                Stop(node, back: int.MaxValue);
                Fleet.Start(node.Zone, back);
                break;
            default:
                Stop(node, back);
                break;
        }
    }

    private void Stop(FleetNode node, int back)
    {
        node.DownFrom = node.UpFrom <= Fleet.Now ? Fleet.Now : node.DownFrom;
        (node.UpFrom, node.HasFailed) = (Math.Max(node.UpFrom, back), true);
    }

    /// <summary>A change needs quorums, and every store that gets registers.</summary>
    private void Work()
    {
        var serving = Fleet.FindServing();
        if (Configuration.IsJoint && Configuration.Teams[0].IsReadQuorum(serving)
            && Configuration.Joint.All(view => view.IsReadQuorum(serving)
                && view.Halves[1].Slots.Except(view.Halves[0].Slots).Except(serving).Count == 0)
            && --_work <= 0)
        {
            Judge.Finishes();
            Fleet.Write(Configuration.Finish(default), "finished: 1000000 registers copied");
        }
    }

    private void Plan()
    {
        var (view, began) = (Fleet.Look(), Stopwatch.GetTimestamp());
        var step = _planner.Plan(view, _wishes, Fleet.Now * Interval);
        if (Configuration.Slots >= NodesMin)
        {
            PlanningTimes.Add(Stopwatch.GetElapsedTime(began));
        }

        if (!Configuration.Teams[0].IsReadQuorum(Fleet.FindServing()))
        {
            _planner.Forget(); // Without home, nobody can read the configuration register.
            step = null;
        }

        Judge.Plans(view, _wishes, step);
        if (step is HealingStep.Warn && Growth.FindSpares(view, _wishes.Draining).Count == 0 && IsCalm
            && view.Members.FirstOrDefault(static member => !member.Serves) is { } dead)
        {
            // New teams have used up the spares. The operator does what the warning says.
            Fleet.Start(Fleet[dead.Slot].Zone, Fleet.Now + 1);
        }

        if (step is not (null or HealingStep.Warn))
        {
            _work = step is HealingStep.HandOver ? _random.Between(1, 10) : 1;
            Fleet.Write(Take(step), step.Why);
            Members = Math.Max(Members, Configuration.After.Count);
        }
    }

    private Configuration Take(HealingStep step) => step switch
    {
        HealingStep.Replace replace => Configuration.BeginChange(Fleet.Join(replace.Address), replace.Slot),
        HealingStep.TakeBack => Configuration.Abort(),
        HealingStep.Form form => Configuration.AddTeams(form.Teams.Select(team => team.Select(Fleet.Join).ToList())),
        HealingStep.HandOver handOver => Configuration.BeginHandOver(handOver.Takers),
        HealingStep.Mark mark => Configuration.MarkLeaving(mark.Leaving),
        HealingStep.Dissolve dissolve => Configuration.Dissolve(dissolve.Teams),
        HealingStep.Clean => Configuration.MarkClean(
            [.. Configuration.Map!.Teams.Where(team => !team.IsLeaving && team.Slots.ToList().TrueForAll(Fleet.Serves))
                .Select(static team => team.Number)]),
        _ => throw new InvalidOperationException($"{step} changes nothing."),
    };
}
