namespace CasPaxos.Client.Production;

/// <summary>
/// Finds regions by the round trips that the silos have measured. Names do not show them: two zones may be in one
/// region, and a database has no zone.
/// </summary>
/// <remarks>It fails only if a setting of the silos shows that the cluster is meant to span regions.</remarks>
internal static class RegionCheck
{
    /// <summary>Zones of one region are 1 to 2 ms apart, and regions seldom less than this.</summary>
    public const double ApartMs = 10;

    private const string Setting = "PlaceGrainsInCallerZone";

    public static Finding Regions(ClusterFacts facts)
    {
        var all = SlotSet.Of(facts.Status.Slots.Select(static slot => slot.Slot));
        var views = (
            from silo in facts.Silos
            let ways = silo.Ways?.Where(static way => way.TripMilliseconds is not null).ToList()
            where ways?.Count == all.Count
            let near = SlotSet.Of(from way in ways where way.TripMilliseconds < ApartMs select way.Slot)
            select (silo.Name, Near: near, Farthest: ways.Max(static way => way.TripMilliseconds))).ToList();
        if (views.Count == 0)
        {
            return new(Verdict.Skipped, "No silo has reported its round trips to all replicas.");
        }

        if (views.TrueForAll(static view => view.Farthest < ApartMs))
        {
            return Finding.Pass($"The cluster is in one region: all round trips are below {ApartMs} ms.");
        }

        var farthest = views.Max(static view => view.Farthest);
        var spans = $"The cluster spans regions, with round trips of up to {farthest:0} ms.";
        var isMeant = facts.Setups.SelectMany(static setup => setup.Shared ?? [])
            .Any(static one => one.Name.EndsWith(Setting, StringComparison.Ordinal) && one.Value == bool.TrueString);
        var quorums = facts.Status.Teams?.Select(static team => team.Quorums) ?? [facts.Status.Quorums];
        if (views.Find(view => !quorums.All(one => one.IsReadQuorum(all.Except(view.Near)))) is not (
            { } name, var critical, _))
        {
            return Finding.Pass($"{spans} It survives the loss of any one region.") with
            {
                Note = isMeant || facts.UnknownSetups is not null
                    ? null
                    : $"Grains are placed regardless of distance. Set {Setting}, as docs/regions.md describes.",
            };
        }

        var problem = $"The loss of the region of {name} would stop registers, because it has the replicas " +
            $"{string.Join(", ", critical.ToList())}.";
        const string Remedy = "Move replicas to further regions with 'caspaxos cluster replace'.";
        return isMeant
            ? Finding.Fail($"{spans} {problem}", Remedy)
            : Finding.Pass(spans) with { Note = $"{problem} {Remedy}" };
    }
}
