using System.Globalization;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Healing;

/// <summary>
/// Decides when a member is replaced without an operator, and by which node (rule M12). It only begins changes, so a
/// wrong suspicion costs a copy of the data and never loses any. Two planners are harmless, because the configuration
/// register decides. One look at a time.
/// </summary>
/// <param name="replaceAfter">How long a member may fail to serve.</param>
/// <param name="mayShareMachine">True if two members may be on one machine. Otherwise no silo could start then.</param>
internal sealed class HealingPlanner(TimeSpan replaceAfter, bool mayShareMachine = false)
{
    /// <summary>The <see cref="ChangeProgress.By"/> of its changes. Earlier releases keep this field.</summary>
    public const string Name = "self-healing";

    /// <summary>After a longer pause, the planner cannot know that a member was silent all the time.</summary>
    public static readonly TimeSpan GapMax = TimeSpan.FromMinutes(1);

    /// <summary>A node that restarts again and again must not begin a change at each start.</summary>
    private readonly TimeSpan _settle = TimeSpan.FromSeconds(Math.Min(20, replaceAfter.TotalSeconds));

    private Dictionary<Guid, TimeSpan> _silentSince = [];
    private Dictionary<string, TimeSpan> _emptySince = [];
    private TimeSpan _now;

    /// <summary>Returns the next step; null if there is none.</summary>
    /// <param name="view">What the look has shown.</param>
    /// <param name="now">The time of a clock that never jumps.</param>
    public HealingStep? Plan(HealingView view, TimeSpan now)
    {
        var configuration = view.Record.Configuration;
        var hasQuorum = configuration.IsReadQuorum(SlotsOf(view.Members.Where(static member => member.Serves)));
        if (!hasQuorum || now - _now > GapMax)
        {
            Forget();
        }

        _now = now;
        if (!hasQuorum)
        {
            return null;
        }

        _silentSince = Carry(
            _silentSince,
            view.Members.Where(static one => !one.Serves).Select(one => configuration.Incarnations[one.Slot]));
        _emptySince = Carry(_emptySince, view.Empty.Select(static node => node.Address));
        return view.Record.Change is { } change
            ? change.By == Name ? FindTakeBack(view) : null
            : FindRefill(view) ?? FindReplacement(view) ?? FindSeparation(view);
    }

    /// <summary>
    /// Call it if a look fails. After an outage of the whole cluster, the slowest node gets the full time again.
    /// </summary>
    public void Forget() => (_silentSince, _emptySince) = ([], []);

    /// <summary>Call it if a node could not join. Other nodes then get their turn first.</summary>
    public void Postpone(string address) => _emptySince[address] = _now + GapMax;

    private static SlotSet SlotsOf(IEnumerable<MemberReport> members) =>
        members.Aggregate(default(SlotSet), static (slots, member) => slots.With(member.Slot));

    private static int CountIn(HealingView view, string? zone) =>
        view.Members.Count(member => member.Serves && member.Zone == zone);

    private static bool SharesMachine(HealingView view, EmptyNode node) =>
        node.Machine is not null && view.Members.Any(member => member.Serves && member.Machine == node.Machine);

    private static long BytesOf(HealingView view) => view.Members.Max(static member => member.Bytes);

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private Dictionary<T, TimeSpan> Carry<T>(Dictionary<T, TimeSpan> since, IEnumerable<T> present)
        where T : notnull =>
        present.Distinct().ToDictionary(static one => one, one => since.GetValueOrDefault(one, _now));

    /// <returns>Null if the member serves.</returns>
    private TimeSpan? SilenceOf(HealingView view, int slot) =>
        _silentSince.TryGetValue(view.Record.Configuration.Incarnations[slot], out var since) ? _now - since : null;

    private string DescribeSilence(HealingView view, int slot) => SilenceOf(view, slot)!.Value is var time
        && time.TotalMinutes < 2
            ? Text($"Replica {slot} has not served for {time.TotalSeconds:0} s")
            : Text($"Replica {slot} has not served for {time.TotalMinutes:0} min");

    /// <summary>Returns the nodes that have offered themselves for a time, and that could be members.</summary>
    private IEnumerable<EmptyNode> FindFit(HealingView view, TimeSpan time) =>
        view.Empty.Where(node => _now - _emptySince[node.Address] >= time && node.FreeBytes > BytesOf(view)
            && (mayShareMachine || !SharesMachine(view, node)));

    /// <summary>Returns the node that has lost the store of a member.</summary>
    private EmptyNode? FindWiped(HealingView view, int slot) => SilenceOf(view, slot) is null
        ? null
        : FindFit(view, _settle)
            .FirstOrDefault(node => node.Address == view.Record.Configuration.Members[slot].Address);

    /// <summary>Returns the spares, and first those in the zones with the fewest members.</summary>
    private IEnumerable<EmptyNode> FindSpares(HealingView view, TimeSpan time) => FindFit(view, time)
        .Where(node => node.IsSpare && view.Record.Configuration.Members.All(one => one.Address != node.Address))
        .OrderBy(node => CountIn(view, node.Zone))
        .ThenBy(static node => node.Address, StringComparer.Ordinal);

    private HealingStep.TakeBack? FindTakeBack(HealingView view)
    {
        var halves = view.Record.Configuration.Halves;
        foreach (var slot in halves[^1].Slots.Except(halves[0].Slots))
        {
            if (SilenceOf(view, slot) >= replaceAfter || FindWiped(view, slot) is not null)
            {
                return new($"{DescribeSilence(view, slot)}, so the change could not end.");
            }

            if (view.Members.Any(one => one.Slot == slot && one is { IsWell: false, FreeBytes: < DiskRoom.FreeMin })
                && FindSpares(view, _settle).Any())
            {
                return new(Text($"The disk of replica {slot} is almost full, and another spare has room."));
            }
        }

        return null;
    }

    private HealingStep.Replace? FindRefill(HealingView view) => view.Members
        .Select(member => FindWiped(view, member.Slot) is { } node
            ? new HealingStep.Replace(
                member.Slot, node.Address, Text($"The node of replica {member.Slot} has returned with an empty store."))
            : null)
        .FirstOrDefault(static step => step is not null);

    private HealingStep? FindReplacement(HealingView view)
    {
        // A node that has just returned empty is about to be filled, which saves the spare.
        var returned = FindFit(view, TimeSpan.Zero).Select(static node => node.Address);
        if (view.Members.FirstOrDefault(one => one.IsNode && SilenceOf(view, one.Slot) >= replaceAfter
            && !returned.Contains(view.Record.Configuration.Members[one.Slot].Address)) is not { } dead)
        {
            return null;
        }

        var silence = DescribeSilence(view, dead.Slot);
        var where = view.Record.Configuration.Halves[0].IsWeighted ? "in its zone" : "on another machine";
        return WeightedZones.Filter(view, dead, FindSpares(view, _settle)).FirstOrDefault() is { } spare
            ? new HealingStep.Replace(dead.Slot, spare.Address, $"{silence}.")
            : new HealingStep.Warn(Text(
                $"{silence}, and no spare {where} has room for {BytesOf(view) / 1048576.0:0.#} MiB.")
                + " Start that node again, or start a spare.");
    }

    /// <summary>This gives up a working member, so all must be well, and the spare must have run for long.</summary>
    private HealingStep.Replace? FindSeparation(HealingView view)
    {
        // Weights are an operator's choice of the zone that goes on, and any move could change that (rule W5).
        var configuration = view.Record.Configuration;
        if (configuration.Halves[0].IsWeighted
            || !view.Members.All(static member => member.IsWell && (member.Zone is not null || !member.IsNode))
            || view.Members.Where(static member => member.IsNode).GroupBy(static member => member.Zone)
                .MaxBy(static zone => zone.Count()) is not { } crowded
            || configuration.IsReadQuorum(configuration.All.Except(SlotsOf(crowded))))
        {
            return null;
        }

        // Each such step lowers the sum of the squares of the zones' members. So the steps come to an end.
        return FindSpares(view, replaceAfter).FirstOrDefault() is { } spare
            && CountIn(view, spare.Zone) + 1 < crowded.Count()
            ? new(
                crowded.MaxBy(member => (configuration.Members[member.Slot].Since, member.Slot))!.Slot,
                spare.Address,
                Text($"{crowded.Count()} members are in the zone '{crowded.Key}', whose loss would stop the cluster."))
            : null;
    }
}
