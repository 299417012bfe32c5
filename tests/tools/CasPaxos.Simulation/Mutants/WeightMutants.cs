using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Code that counts slots in place of votes, or changes weights carelessly (rules W1 and W2).</summary>
internal static class WeightMutants
{
    private const string Configurations = "core/Configuration.cs";

    private const string MostSlots = "2 * slots.Intersect(half.Slots).Count > half.Slots.Count";

    public static readonly Mutant[] All =
    [
        new(
            "accept-counts-slots",
            "A value counts as chosen when most slots have accepted it, whatever their votes are.",
            CountSlots("Suffices(slots, static half => half.AcceptQuorum)")),
        new(
            "prepare-counts-slots",
            "The promises of most slots are enough, whatever their votes are.",
            CountSlots("Suffices(slots, static half => half.PrepareQuorum)")),
        new(
            "read-counts-slots",
            "A read answers when most slots agree, whatever their votes are.",
            CountSlots("Suffices(slots, static half => half.ReadQuorum)")),
        new(
            "listing-counts-slots",
            "A change takes the registers of most slots for all, whatever their votes are.",
            CountSlots("core/Half.cs", "IsQuorum(slots, ScanQuorum)", "this")),
        new(
            "weights-without-joint",
            "New weights count at once, before the registers are copied to their quorums.",
            new Patch(
                Configurations,
                "[Halves[0], Half.Of(Halves[0].Slots, weights, prepare, accept)]",
                "[.. Enumerable.Repeat(Half.Of(Halves[0].Slots, weights, prepare, accept), 2)]")),
    ];

    /// <summary>The seeds of whole clusters catch these.</summary>
    public static readonly Mutant[] OfJobs =
    [
        new(
            "cut-counts-slots",
            "A cut reads the snapshots of most slots, whatever their votes are.",
            CountSlots("core/CutPage.cs", "half.IsQuorum(slots, half.PrepareQuorum)", "half"))
        {
            From = ClusterRun.FirstSeedOf("Races"),
        },
        new(
            "whole-counts-slots",
            "A store calls itself whole when it has passed most slots, whatever their votes are.",
            CountSlots("core/Wholeness.cs", "half.MeetsEvery(slots, half.AcceptQuorum)", "half"))
        {
            From = ClusterRun.FirstSeedOf("Races"),
        },
    ];

    private static Patch CountSlots(string test) =>
        new(Configurations, test, $"(Halves.Any(half => half.IsWeighted) ? Halves.All(half => {MostSlots}) : {test})");

    private static Patch CountSlots(string file, string test, string half) =>
        new(file, test, $"({half}.IsWeighted ? {MostSlots.Replace("half", half, StringComparison.Ordinal)} : {test})");
}
