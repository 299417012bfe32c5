using CasPaxos.Client.Production;

namespace CasPaxos.Client;

/// <summary>What the round trips from one replica's machine to the others mean for a cluster across regions.</summary>
/// <param name="Replicas">All replicas, with this machine's.</param>
/// <param name="InThisRegion">Those of them that are near, with this machine's.</param>
/// <param name="WriteMs">The round trip to the nearest majority, and a sync.</param>
internal sealed record RegionTrips(int Replicas, int InThisRegion, double WriteMs)
{
    public bool SurvivesLoss => Replicas - InThisRegion > Replicas / 2;

    public static RegionTrips Of(IReadOnlyList<double> tripsMs, double syncMs)
    {
        List<double> all = [0, .. tripsMs.Order()];
        return new(all.Count, all.Count(static trip => trip < RegionCheck.ApartMs), all[all.Count / 2] + syncMs);
    }

    public string[] Lines() =>
    [
        $"A write from here takes at least {WriteMs:N1} ms: the round trip to the nearest majority, and a sync.",
        $"This region has {InThisRegion} of {Replicas} replicas, so " + (SurvivesLoss
            ? "the others keep a majority without it."
            : "its loss would stop registers. Move replicas to further regions."),
    ];
}
