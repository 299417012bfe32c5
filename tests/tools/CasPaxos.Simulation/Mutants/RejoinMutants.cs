using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Shortcuts in the shipped code of a rejoin.</summary>
internal static class RejoinMutants
{
    private const string Job = "client/Rejoiner.cs";
    private const string Pass = "client/Reconciler.cs";
    private const string Second = "core/SecondPromotion.cs";
    private const string Reconcile = "var reconciler = await ReconcileAsync(current, slot, tables, claim, stop);";

    private static readonly Mutant[] Shortcuts =
    [
        new(
            "promotion-counts-as-restart",
            "A promoted standby serves if it has all marks that the others know (rule R2).",
            new Patch("client/SlotFacts.cs", "{ Displaced: { } what } =>", "{ Displaced: { } what } when false =>")),
        new(
            "rejoin-keeps-incarnation",
            "A rejoining store keeps its incarnation, so the former primary serves in the new epoch too (rule R2).",
            new Patch(Job, "ClaimOf(found, Surroundings.NewGuid())", "ClaimOf(found, found.Incarnation)")),
        new(
            "rejoin-copies-nothing",
            "A store votes again after the fence, without a reconciliation (rule R5).",
            new Patch(Pass, "await tables.WriteAsync(claim, rows, stop);", "")),
        new(
            "rejoin-lists-before-fence",
            "The other replicas list their rows while they still answer beside the former primary (rule R4).",
            new Patch(Job, Reconcile, "reconciler ??= await ReconcileAsync(current, slot, tables, claim, stop);"),
            new Patch(Job, "var claim = RejoinRules", "Reconciler? reconciler = null;\nvar claim = RejoinRules"),
            new Patch(
                Job,
                "current = await FenceAsync(",
                """
                reconciler = await ReconcileAsync(current, slot, tables, claim, stop);
                await Task.Delay(Interval, Time, stop);
                current = await FenceAsync(
                """)),
        new(
            "rejoin-lists-one-replica",
            "Only one of the other replicas lists its rows (rule R4).",
            new Patch(Job, "claim, fence, sources)", "claim, fence, sources[..1])")),
        new(
            "rejoin-lists-scan-quorum",
            "Only so many of the other replicas list their rows that they meet every quorum (rule R4).",
            new Patch(Job, "claim, fence, sources)", "claim, fence, sources[..fence.Halves[0].ScanQuorum])")),
        new(
            "rejoin-keeps-own-rows",
            "A row that the other replicas have erased stays in the rejoining store (rule R5).",
            new Patch("core/Reconciliation.cs", "new RowStep.Remove();", "new RowStep.Keep();")),
        new(
            "rejoin-forgets-floors",
            "A rejoining store does not get the floors of the other replicas (rule R5).",
            new Patch(Job, "reconciler.Floors", "default")),
        new(
            "rejoin-passes-short-page",
            "A step goes on to the end of the longest page, so rows that were not listed count as missing (rule R5).",
            new Patch(Pass, ".Min(static page => (RegisterKey?)", ".Max(static page => (RegisterKey?)")),
        new(
            "claim-is-never-renewed",
            "A store that restarts during its rejoin keeps a claim that no longer holds (rule R2).",
            new Patch("core/RejoinRules.cs", "found.ValidClaim ??", "found.Claim ??")),
        new(
            "clone-fences-replica",
            "A rejoin begins without asking whether a silo still uses the replica (rule R1).",
            new Patch(Job, "await proof.AskSilosAsync(quorum, found, find, stop);", "")),
        new(
            "unproved-start-counts-as-restart",
            "A server that cannot show its history serves by its marks (rule R8).",
            new Patch("client/SlotMarks.cs", "when opening.IsUnproved &&", "when opening.Serves &&"))
        {
            From = 85,
        },
        new(
            "silence-admits-unproved-start",
            "While another replica is silent, the marks decide about an unproved start (rule R8).",
            new Patch("client/SlotMarks.cs", ".IsUnproved &&", ".IsUnproved && answers.Count == others().Count &&"))
        {
            From = 205,
        },
    ];

    private static readonly Mutant[] SecondShortcuts =
    [
        new(
            "second-standby-lacks-fence",
            "A second standby keeps its rows, although it has not adopted the first one's fence (rule R7).",
            new Patch(Second, "Second.Epoch == Current.Epoch && (", "("))
        {
            From = 20,
        },
        new(
            "first-rejoin-goes-on",
            "After a second promotion, the first rejoin keeps its claim, and may end with its old listing (rule R7).",
            new Patch(Second, "First.Claim!.Unvoted == Unvoted", "First.Claim!.Formers.Count > 0"))
        {
            From = 38,
        },
        new(
            "void-claim-proves-no-vote",
            "A claim of another start counts as proof that the first replica has never voted (rule R7).",
            new Patch(Second, "First.ValidClaim is", "First.Claim is"))
        {
            From = 110,
        },
        new(
            "second-standby-keeps-incarnation",
            "A second standby keeps its incarnation, so its former primary serves in the new epoch too (rule R7).",
            new Patch(Job, "ClaimOfSecond(Surroundings.NewGuid())", "ClaimOfSecond(second.Found.Incarnation)"))
        {
            From = 36,
        },
    ];

    public static readonly Mutant[] All = [.. In("Rejoins", Shortcuts), .. In("Standbys", SecondShortcuts)];

    private static IEnumerable<Mutant> In(string workload, Mutant[] mutants) =>
        mutants.Select(one => one with { From = ClusterRun.FirstSeedOf(workload) + one.From });
}
