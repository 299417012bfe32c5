using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Faults in the shipped code for marks and members, which the seeds of whole clusters catch.</summary>
internal static class ClusterMutants
{
    private const string Marks = "client/SlotMarks.cs";

    public static readonly Mutant[] All =
    [
        Of(
            "Stores",
            "admitted-despite-lost-mark",
            "A store serves although the others know a mark that it lacks.",
            new Patch(Marks, "Openings.Judge(opening.Marks, [hearsay], needed: 0)", "(OpeningVerdict?)null"),
            new Patch("core/Openings.cs", "heard.SelectMany(static marks => marks)", "[]")),
    ];

    private static Mutant Of(string workload, string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = ClusterRun.FirstSeedOf(workload) };
}
