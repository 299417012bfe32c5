using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Mutants of the first restore of a cluster (rule 49).</summary>
internal static class LoadMutants
{
    public static readonly Mutant[] All =
    [
        Of(
            "load-by-every-import",
            "Each process that raises the version floor uses the lowest ballot.",
            "before.Floors.Version == 0 && after.Floors.Version > 0",
            "after.Floors.Version > before.Floors.Version"),
        Of("load-repeats-a-key", "A load offers a second value for a register.", "key <= _last", "key < _last"),
        Of(
            "load-above-the-lowest-ballot",
            "A load skips the prepare with a ballot that is not the lowest.",
            "LowestBallot = new(1,",
            "LowestBallot = new(64_000_000_000_000_000,"),
        Of(
            "load-by-a-minority",
            "A register counts as created when one slot has accepted it.",
            "Configuration.For(key).IsAcceptQuorum(accepted)",
            "accepted.Count > 0"),
    ];

    private static Mutant Of(string name, string sentence, string old, string broken) =>
        new(name, sentence, new Patch("core/FirstLoad.cs", old, broken)) { From = ClusterRun.FirstSeedOf("Loads") };
}
