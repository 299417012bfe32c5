using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Healing;

/// <summary>What operators have asked for.</summary>
/// <param name="MayGrow">True if spares may form teams.</param>
/// <param name="Draining">The addresses of nodes that are to be removed.</param>
/// <param name="SparesKept">So many spares form no team, so that they can replace members.</param>
internal sealed record Wishes(bool MayGrow, IReadOnlyCollection<string> Draining, int SparesKept = 0)
{
    /// <summary>
    /// The incarnations of the members whose teams the drain dissolves. A team's number would not do, because a later
    /// team gets it again. Null if release 0.4 has written the wishes; the marks in the map count then.
    /// </summary>
    public IReadOnlyCollection<Guid>? Leaving { get; init; }
}

/// <summary>
/// Decides the next step of a cluster with any number of teams. Healing comes first, then draining, growing and
/// balancing. Two planners are harmless, because the configuration register decides. One look at a time.
/// </summary>
/// <param name="replaceAfter">How long a member may fail to serve.</param>
/// <param name="mayShareMachine">True if two members of a team may be on one machine.</param>
internal sealed class ClusterPlanner(TimeSpan replaceAfter, bool mayShareMachine = false)
{
    /// <summary>Nodes that are started together should form their teams together, so that data moves once.</summary>
    private readonly TimeSpan _settle = TimeSpan.FromMinutes(Math.Min(5, replaceAfter.TotalMinutes));

    /// <summary>A change whose process has died makes no progress for a minute, until a silo continues it.</summary>
    private readonly TimeSpan _stuckAfter = TimeSpan.FromSeconds(Math.Max(90, replaceAfter.TotalSeconds));

    private Dictionary<int, HealingPlanner> _teams = [];
    private Dictionary<string, TimeSpan> _spareSince = [];
    private (Guid Change, TimeSpan Since)? _stalled;
    private (ChangeProgress? Change, TimeSpan Since) _progress;
    private int _lastTeam = -1; // The team with the latest replacement, whether or not that has succeeded.

    /// <inheritdoc cref="HealingPlanner.Plan"/>
    public HealingStep? Plan(HealingView view, Wishes wishes, TimeSpan now)
    {
        var configuration = view.Record.Configuration;
        view = view with { Empty = [.. view.Empty.Where(node => !wishes.Draining.Contains(node.Address))] };
        _teams = configuration.Teams.Select(static team => team.Holder.Team).ToDictionary(
            static team => team,
            team => _teams.GetValueOrDefault(team) ?? new HealingPlanner(replaceAfter, mayShareMachine));
        _spareSince = view.Empty.DistinctBy(static node => node.Address)
            .ToDictionary(static node => node.Address, node => _spareSince.GetValueOrDefault(node.Address, now));

        // The teams take turns, so that one whose replacement always fails cannot keep the others waiting.
        var teams = configuration.Teams.OrderBy(team => team.Holder.Team <= _lastTeam).ToList();
        var steps = teams.ConvertAll(team => _teams[team.Holder.Team].Plan(Narrow(view, team), now));
        var healing = FindStorm(view) ?? steps.Find(step => ReplacesSilent(view, step))
            ?? steps.Find(static step => step is not (null or HealingStep.Warn))
            ?? steps.Find(static step => step is not null);
        if (Drains.FindTakeBack(view.Record, wishes) is { } unwanted)
        {
            return unwanted;
        }

        if (view.Record.Change is { } change)
        {
            return configuration.IsHandingOver ? FindTakeBack(view, change, healing, now)
                : steps[teams.IndexOf(configuration.Changing)] ?? FindBlock(view, change, healing, now);
        }

        if (healing is HealingStep.Replace { Slot: var slot })
        {
            _lastTeam = configuration.TeamOf(slot).Holder.Team;
            return healing;
        }

        // One spare that restarts again and again must not keep the others from growing.
        var isSettled = _spareSince.Values.All(since => now - since >= _settle)
            || _spareSince.Values.Count(since => now - since >= 2 * _settle) >= Team.Size + wishes.SparesKept;
        var growth = Growth.Plan(
            view with { Empty = [.. view.Empty.Where(node => now - _spareSince[node.Address] >= _settle / 15)] },
            wishes with { MayGrow = wishes.MayGrow && isSettled },
            mayShareMachine);
        return growth is null or HealingStep.Warn ? healing ?? growth : growth;
    }

    /// <inheritdoc cref="HealingPlanner.Forget"/>
    public void Forget() => (_teams, _spareSince, _stalled, _progress) = ([], [], null, default);

    /// <inheritdoc cref="HealingPlanner.Postpone"/>
    public void Postpone(string address)
    {
        _teams.Values.ToList().ForEach(team => team.Postpone(address));
        _spareSince.Remove(address);
    }

    /// <summary>Shows one team as a cluster of its own. It goes on counting silence while others change.</summary>
    private static HealingView Narrow(HealingView view, Configuration team) => new(
        new ConfigurationRecord(team, team.IsJoint ? view.Record.Change : null),
        [.. view.Members.Where(member => team.All.Contains(member.Slot))],
        view.Empty);

    /// <summary>Such a step comes first. A team that only spreads over zones could take the last spare.</summary>
    private static bool ReplacesSilent(HealingView view, HealingStep? step) =>
        step is HealingStep.Replace { Slot: var slot } && view.Members.Any(one => one.Slot == slot && !one.Serves);

    /// <summary>Such a failure is rather one of the network. Copying would use up the spares and the disks.</summary>
    private static HealingStep.Warn? FindStorm(HealingView view)
    {
        // A team that has died before it got any partition must not keep those with registers from healing.
        var idle = Growth.FindDeadAndEmpty(view).ToList();
        var members = view.Members.Where(member => !idle.Exists(team => team.Slots.Contains(member.Slot))).ToList();
        var silent = members.Count(static member => !member.Serves);
        return view.Record.Configuration.Teams.Length - idle.Count > 1 && silent > 2 && 3 * silent >= members.Count
            ? new($"{silent} of {members.Count} members do not serve, so none is replaced without a command.")
            : null;
    }

    /// <summary>A change that cannot end would keep all other teams from healing (rule P5).</summary>
    private HealingStep? FindBlock(HealingView view, ChangeProgress change, HealingStep? healing, TimeSpan now)
    {
        if (_progress.Change != change)
        {
            _progress = (change, now);
        }

        var team = view.Record.Configuration.Changing;
        _lastTeam = team.Holder.Team;
        var obstacle = !team.IsReadQuorum(ServingIn(view)) ? ", which has no quorum"
            : now - _progress.Since >= _stuckAfter ? ", which makes no progress"
            : null;
        var isOwn = change.By == HealingPlanner.Name;
        if (healing is null || (isOwn && obstacle is null))
        {
            return null;
        }

        var why = $"{healing.Why} But a change of shard {team.Holder.Team} is under way{obstacle}.";
        return isOwn && ReplacesSilent(view, healing)
            ? new HealingStep.TakeBack(why)
            : new HealingStep.Warn($"{why} 'caspaxos cluster abort' takes it back.");
    }

    private static SlotSet ServingIn(HealingView view) =>
        SlotSet.Of(view.Members.Where(static one => one.Serves).Select(static one => one.Slot));

    /// <summary>
    /// A hand-over would keep its teams from healing, and it stops its partitions if either team fails.
    /// </summary>
    private HealingStep? FindTakeBack(HealingView view, ChangeProgress change, HealingStep? healing, TimeSpan now)
    {
        var joint = view.Record.Configuration.Joint;
        var serving = ServingIn(view);
        var isStalled = joint.Any(one => one.Halves[^1].Slots.Except(serving).Count > 0 || !one.IsReadQuorum(serving));
        _stalled = !isStalled ? null : _stalled?.Change == change.Id ? _stalled : (change.Id, now);
        var hasLostTaker = joint.Any(one => !one.Halves[^1].IsReadQuorum(serving));
        return healing is HealingStep.Replace { Slot: var slot } && !serving.Contains(slot)
            ? new HealingStep.TakeBack($"{healing.Why} Its replacement comes before the hand-over.")
            : now - _stalled?.Since >= (hasLostTaker ? _settle / 5 : replaceAfter)
                ? new HealingStep.TakeBack("Members of its shards do not serve, so the hand-over could not end.")
                : healing as HealingStep.Warn;
    }
}
