using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Simulation;

namespace CasPaxos.Journals.Tests;

/// <summary>No faulty build and no rollback takes from a journal what the right build needs (rule 51).</summary>
public sealed class RolloutTests
{
    private const int SearchMax = 3000;

    private static readonly Mutant[] All =
    [
        new(
            "trim-after-failed-apply",
            "A transition that throws is only logged.",
            new Patch("Replayer.cs", "made.Add(new(HoldCause.ApplyThrows, type, Failure: failure));", "")),
        new(
            "cache-after-failed-apply",
            "A journal that keeps all events gets a cache, although a transition has thrown.",
            new Patch("HoldRules.cs", "hold.Cause == HoldCause.ApplyThrows", "false")),
        new(
            "trim-takes-ignored-events",
            "An event counts as applied if nothing was thrown.",
            new Patch("EventEffects.cs", "made.UnprovenKinds.TryAdd(kind, raised)", "{ }")),
        new(
            "trim-ignores-marked-effects",
            "An event counts as ignored on purpose, although another build has applied it.",
            new Patch("JournalAudit.cs", "IsExcused = !WasApplied(kind, root)", "IsExcused = true")),
        new(
            "first-effect-waits-for-append",
            "Only the next append tells other builds that an event has had an effect.",
            new Patch("EventLog.cs", "snapshots.MarkEffects(_state!.Root, events);", "")),
        new(
            "trim-drops-event-members",
            "Stored events are not compared with the build's types.",
            new Patch("Replayer.cs", "made.AddUnchecked(entry.Index);", "")),
        new(
            "trim-drops-snapshot-members",
            "The snapshot that is replaced is not compared with the build's types.",
            new Patch("JournalAudit.cs", " || !made.IsSnapshotChecked", "")),
        new(
            "append-leaves-no-marks",
            "Other builds learn of a member or a version only from a snapshot.",
            new Patch("EventLog.cs", "marks.AddTo(stored, events)", "stored"),
            new Patch("EventLog.cs", "snapshots.MarkEffects(_state!.Root, events);", "")),
        new(
            "trim-ignores-marked-version",
            "Only the version in the snapshot keeps an older build from trimming.",
            new Patch("BuildMarks.cs", "VersionOf(marks) > version", "false")),
        new(
            "trim-overtakes-marks",
            "The marks are checked before the trim, and not in its change.",
            new Patch("Snapshots.cs", ".All(static hold => hold.IsExcused)", " is not null")),
        new(
            "trim-trusts-cache",
            "A state from a cache becomes a lasting snapshot without a replay.",
            new Patch("HoldRules.cs", "isFromCache || neededSnapshot", "neededSnapshot")),
        new(
            "trim-trusts-other-trim",
            "Events that another activation has trimmed count as understood by this one.",
            new Patch("HoldRules.cs", " || neededSnapshot > knownSnapshot", ""))
        {
            From = RolloutRun.FirstOvertakenSeed,
        },
        new(
            "private-cache-is-shared",
            "Every build uses the cache of one that has ignored events.",
            new Patch("Replayer.cs", "owner != build.Id", "false")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_with_several_builds_have_no_violation() => Run(first: 0, count: 50);

    [Fact]
    public void A_trim_that_overtakes_a_faulty_build_loses_nothing() =>
        SeedLoop.Require(RolloutRun.Run, RolloutRun.FirstOvertakenSeed, count: 10);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_with_several_builds_have_no_violation() => Run(first: 50, count: 2000);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = All.Single(one => one.Name == name);
        var broken = MutantCompiler.Build(mutant, typeof(RolloutRun), typeof(Log).Assembly);

        var (seed, violation) = SeedLoop.Hunt(broken, mutant.From, SearchMax);

        Assert.Matches("^the right build (does not have the sum|has lost)", violation);
        Assert.Null(RolloutRun.Run(seed).Violation);
    }

    [Fact]
    public void A_kind_that_rarely_has_an_effect_outlasts_a_build_without_its_case() =>
        Assert.All(SeedLoop.Require(RareEffectRun.Run, first: 0, count: 20), static one => Assert.True(one.Tips >= 2));

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("trim-samples-new-events", "Replayer.cs", "isNew && build.Trims", "false")]
    [InlineData("effects-stay-in-their-journal", "EffectMarks.cs", "HasNews = true;", "")]
    [InlineData("trim-ignores-shared-effects", "SharedEffects.cs", "marks.Learn(stored);", "")]
    public void A_mutant_that_misses_an_effect_is_caught(string name, string file, string old, string changed)
    {
        var mutant = new Mutant(name, "An applied kind counts as ignored on purpose.", new Patch(file, old, changed));

        var broken = MutantCompiler.Build(mutant, typeof(RareEffectRun), typeof(Log).Assembly);

        Assert.Equal("the right build has lost tips", SeedLoop.Hunt(broken, first: 0, count: 20).Violation);
    }

    private static void Run(long first, int count)
    {
        var results = SeedLoop.Require(RolloutRun.Run, first, count);
        var events = results.Sum(static one => one.Events);
        var trims = results.Sum(static one => one.Trims);

        Assert.True(events > 10 * count && trims > 2 * count, $"{events} events, {trims} trims");
    }
}
