namespace CasPaxos.Simulation;

/// <summary>Mutants of the wait for damaged copies (rule 21).</summary>
internal static class DamageMutants
{
    private const string Attempts = "core/Proposer.Attempts.cs";
    private const string Reports = "core/Proposer.Reports.cs";

    public static readonly Mutant[] All =
    [
        new(
            "damage-hidden-from-reads",
            "A read ends when no quorum is possible, so a slot that fails quickly hides a damaged copy.",
            new Patch(Attempts, "AwaitsDamage(read, read.Reports)", "false")),
        new(
            "damage-hidden-from-prepares",
            "The same for a prepare.",
            new Patch(Attempts, "AwaitsDamage(prepare, prepare.Promises)", "false")),
        new(
            "damage-delays-a-conflict",
            "An attempt waits for damaged copies although a higher ballot may succeed.",
            new Patch(Reports, "&& !phase.Conflict\n", "\n")),
        new(
            "damage-delays-a-new-epoch",
            "An attempt waits for damaged copies although the members have changed.",
            new Patch(Reports, "&& _fencedBy <= phase.Configuration.Epoch", "")),
    ];
}
