using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Mutants of the cut behind a backup (rules 31 to 33).</summary>
internal static class CutMutants
{
    private const string Hold = "core/Hold.cs";
    private const string Attempt = "core/CutAttempt.cs";
    private const string Page = "core/CutPage.cs";
    private const string Expiry = "StopsChanges ? Stage.Ended : _stage";
    private const string Changed = "(before?.Accepted ?? Ballot.Zero) != (after?.Accepted ?? Ballot.Zero)";

    private static readonly long Changes = ClusterRun.FirstSeedOf("Changes");

    public static readonly Mutant[] All =
    [
        Of(
            "snapshot-without-hold",
            "A store begins its snapshot, and goes on at once.",
            new Patch(Hold, "StopsChanges => _stage == Stage.Holding", "StopsChanges => false")),
        Of(
            "hold-never-expires",
            "A store stands still until the release, even if the coordinator is dead.",
            new Patch(Hold, Expiry, "_stage")),
        Of(
            "expired-hold-counts",
            "A store ends its hold by itself, and does not admit it.",
            new Patch(Hold, Expiry, "StopsChanges ? Stage.Kept : _stage")),
        Of(
            "late-hold-counts",
            "A hold counts although its answer arrives after the first release was sent.",
            new Patch(Attempt, "isKept && _held.Contains(slot)", "isKept")),
        Of(
            "hold-repeated",
            "A store takes a repeated hold, and begins its snapshot again.",
            new Patch(Hold, "if (_stage != Stage.Ready)", "if (_stage == Stage.Holding)")),
        Of(
            "cut-of-an-old-epoch",
            "A store holds for a coordinator with an older configuration.",
            new Patch(Hold, "state.Epoch != epoch ?", "state.Epoch < epoch ?"))
            with { From = Changes },
        Of(
            "cut-holds-one-half",
            "During a change of the members, only the old half stands still.",
            new Patch(Attempt, "view.IsPrepareQuorum(slots)", "CutPage.Shows(view, slots)"))
            with { From = Changes + 40 },
        Of(
            "cut-reads-new-half",
            "During a change of the members, a half-filled new member counts for a register.",
            new Patch(Page, "var half = configuration.Halves[0];", "var half = configuration.Halves[^1];"))
            with { From = Changes },
        Of(
            "cut-one-short",
            "A cut has one slot less than a prepare quorum.",
            Quorum("Count >= Math.Max(1, configuration.PrepareQuorum - 1)")),
        Of(
            "cut-takes-first-row",
            "A cut takes the first row that it finds, whatever its ballot is.",
            new Patch(Page, "row.Accepted > newest.Accepted", "newest.Accepted.IsZero")),
        Of(
            "cut-ignores-tombstones",
            "Tombstones do not compete, so an older value returns.",
            new Patch(
                Page,
                "row.Accepted > newest.Accepted",
                "row.Accepted > newest.Accepted && !RecordCodec.Decode(row.Value).IsTombstone")),
        Of(
            "cut-skips-damage",
            "A damaged row counts as an answer, so an older copy takes its place.",
            new Patch(Page, "answered = answered.Except(default(SlotSet).With(slot));", ""))
            with { From = ClusterRun.FirstSeedOf("Races") + 68 },
        Of(
            "cut-beyond-a-page",
            "A page of the cut ends with the longest page of a store, and not with the shortest.",
            new Patch(Page, ".Min(static page", ".Max(static page")),
        Of(
            "cut-reads-live-rows",
            "A live row counts for more than a saved one.",
            new Patch(Page, "saved.Rows.Concat(live.Rows)", "live.Rows.Concat(saved.Rows)")),
        Of(
            "creation-not-saved",
            "A store does not note that a register had no row.",
            new Patch(Hold, Changed, $"before is {{ Accepted.IsZero: false }} && {Changed}")),
        Of(
            "erasure-not-saved",
            "A store does not save a row that it erases.",
            new Patch(Hold, Changed, $"after is not null && {Changed}")),
    ];

    private static Mutant Of(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = ClusterRun.FirstSeedOf("Races") };

    private static Patch[] Quorum(string test) =>
    [
        new(Attempt, "view.IsPrepareQuorum(slots)", $"slots.{test}"),
        new(Page, "Shows(configuration, answered)", $"answered.{test}"),
    ];
}
