using CasPaxos.ChangeLogs;
using CasPaxos.Simulation;

namespace CasPaxos.AdoNet.Tests;

/// <summary>Rule 54. See <see cref="ChangeLogRun"/>.</summary>
public sealed class ChangeLogSimulationTests
{
    private const string Rules = "ChangeLogRules.cs";

    private static readonly ChangeLogView View = new("first", Last: 9);

    private static readonly Mutant[] All =
    [
        new(
            "log-position-outlives-history",
            "A position also holds after a restart, or after a trigger was away.",
            new Patch(Rules, "Encoding.UTF8.GetBytes(history)", "Encoding.UTF8.GetBytes(history[..0])")),
        new(
            "log-passes-write-in-flight",
            "A gap in the ids counts as final.",
            new Patch(Rules, "ids[^1] - ids[0] >= ids.Count", "ids[^1] < ids[0]")),
        new("log-ignores-trim", "Entries may be missing at the start.", new Patch(Rules, " && ids[0] == from", "")),
        new(
            "log-trusts-trimmed-range",
            "The entry of an old position proves that trims have left all later ones.",
            new Patch(Rules, "!MayTrim(from, after.Last) && ", "")),
        new(
            "log-misses-trim-during-read",
            "Only trims before the read count.",
            new Patch(Rules, "MayTrim(from, after.Last)", "MayTrim(from, before.Last)")),
        new(
            "log-looks-once",
            "The log may be replaced while it is read.",
            new Patch(Rules, "before.History == after.History && ", "")),
        new(
            "log-begins-without-fence",
            "A new position passes writes in flight.",
            new Patch("ChangeLog.cs", "await table.FenceAsync(cancellationToken);", "")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_position_holds_only_in_its_history_and_up_to_the_last_entry()
    {
        var position = ChangeLogRules.PositionOf(View, 7);

        Assert.Equal(7, ChangeLogRules.FindEntry(View, position));
        Assert.Null(ChangeLogRules.FindEntry(View with { History = "second" }, position));
        Assert.Null(ChangeLogRules.FindEntry(View with { Last = 6 }, position));
        long?[] others = [null, 0, long.MinValue, long.MaxValue];
        Assert.All(others, static other => Assert.Null(ChangeLogRules.FindEntry(View, other)));
    }

    [Fact]
    public void Entries_count_only_if_they_begin_at_the_position_and_the_history_has_stayed()
    {
        Assert.True(ChangeLogRules.Continues(View, View with { Last = 12 }, from: 7, [7, 9]));
        Assert.False(ChangeLogRules.Continues(View, View, from: 7, [8, 9]));
        Assert.False(ChangeLogRules.Continues(View, View, from: 7, []));
        Assert.False(ChangeLogRules.Continues(View, ChangeLogView.Off, from: 7, [7, 9]));
        Assert.Equal((true, false), (ChangeLogRules.NeedsFence([7, 9]), ChangeLogRules.NeedsFence([7, 8, 9])));
    }

    [Fact]
    public void Entries_do_not_count_once_a_trim_may_have_reached_the_position()
    {
        Assert.True(ChangeLogRules.Continues(View, View with { Last = 1_000_007 }, from: 7, [7, 9]));
        Assert.False(ChangeLogRules.Continues(View, View with { Last = 1_000_008 }, from: 7, [7, 9]));
    }

    [Fact]
    public void Some_seeds_have_no_violation()
    {
        var runs = SeedLoop.Require(ChangeLogRun.Run, first: 0, count: 200);

        Assert.InRange(runs.Sum(static run => run.Answers), 2_000, 11_500);
        Assert.InRange(runs.Sum(static run => run.Refusals), 500, 10_000);
    }

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(ChangeLogRun));

        Assert.Contains("has answered without", SeedLoop.Hunt(broken, first: 0, count: 1_000).Violation);
    }
}
