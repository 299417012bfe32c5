namespace CasPaxos.Simulation;

/// <summary>Mutants of restores (rule 30). The simulation of locks catches them.</summary>
internal static class RestoreMutants
{
    private const string Clock = "core/VersionClock.cs";

    public static readonly Mutant[] All =
    [
        new(
            "restore-at-a-distance",
            "A restore begins at a fixed distance above the versions of its file.",
            new Patch(Clock, "? floor : null", "? version + Era : null")),
        new(
            "restore-with-slow-clock",
            "A restore trusts a clock that is behind its file.",
            new Patch(Clock, "now >= written && floor > Math.Max(version, 0)", "floor > 0")),
        new(
            "restore-keeps-rows",
            "The rows of the target keep their versions.",
            new Patch(Clock, "record.Version >= version ? null", "record.Version >= 0 ? null")),
        new(
            "restore-lowers-rows",
            "A row that is above the floor is set to it.",
            new Patch(Clock, "record.Version >= version ? null", "record.Version == version ? null")),
    ];
}
