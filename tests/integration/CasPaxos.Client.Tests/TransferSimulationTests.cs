using CasPaxos.Client.Tests.Undoing;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>An undo or an import loses no part of a committed transaction (rules U1 and U2).</summary>
public sealed class TransferSimulationTests
{
    private const string Rule = "TransactionRule.cs";

    private static readonly Mutant[] All =
    [
        new(
            "import-copies-prepare-records",
            "A prepare record is imported as it is, and its coordinator answers that it was aborted.",
            new Patch("ImportTransactions.cs", "Amend = settlement.Amend, ", "")),
        new(
            "import-commits-every-prepare-record",
            "Any commit record of the coordinator counts, whatever its transaction.",
            new Patch(Rule, "decision => decision.Id == prepared.Id", "decision => true")),
        new(
            "import-trusts-listing",
            "In a listing, a commit record that has come and gone counts as an abort.",
            new Patch(Rule, "coordinator.IsOneMoment ||", "true ||")),
        new(
            "import-aborts-without-coordinator",
            "A coordinator in another storage counts as one that has stored nothing.",
            new Patch(Rule, "? coordinator.ShowsAbsence", "? true")),
        new(
            "import-trusts-unreadable-coordinator",
            "A coordinator whose line is unreadable counts as one without commit records.",
            new Patch(Rule, "records.Count == coordinator.Records.Count", "true")),
        new(
            "import-replaces-needed-decision",
            "A commit record is overwritten although a participant has not confirmed it.",
            new Patch(Rule, "participant.Prepared.Any(prepared => prepared.Id == decision.Id)", "false")),
        new(
            "import-ignores-unseen-participant",
            "A participant in another storage counts as one that has confirmed.",
            new Patch(Rule, "participant is null ||", "participant is not null &&")),
        new(
            "import-checks-decisions-once",
            "A transaction that commits after the check loses its commit record.",
            new Patch("ImportTransactions.cs", ", MayReplace = present.MayReplaceAsync", "")),
        new(
            "import-accepts-loss-unasked",
            "A needed commit record is replaced without --accept-loss.",
            new Patch("ImportTransactions.cs", "options.AcceptLoss ? unconfirmed.Text", "true ? unconfirmed.Text")),
        new(
            "import-accepts-doubt-unasked",
            "An undecided prepare record is written without --accept-loss.",
            new Patch("ImportTransactions.cs", "doubts && !options.AcceptLoss", "doubts && !options.Overwrite")),
        new(
            "import-accepts-loss-silently",
            "With --accept-loss, no warning tells of the needed commit records.",
            new Patch("ImportTransactions.cs", "? unconfirmed.Text", "? string.Empty")),
        new(
            "import-accepts-any-loss",
            "With --accept-loss, a register that has passed the check is not checked again.",
            new Patch("ImportTransactions.cs", "unconfirmed.Keys.Contains(key.Text)", "true")),
        new(
            "undo-saves-outdated-prepare-record",
            "A saved prepare record is decided by a coordinator that has deleted its commit record since.",
            new Patch("PresentTransactions.cs", ".ETag == before)", ".ETag == before || true)")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 100);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 100, count: 1000);

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(TransferRun));

        var (seed, violation) = SeedLoop.Hunt(broken, first: 0, count: 5000);

        Assert.Contains("transfer", violation, StringComparison.Ordinal);
        Assert.Null(TransferRun.Run(seed).Violation);
    }

    private static void Run(int first, int count)
    {
        var results = SeedLoop.Require(TransferRun.Run, first, count);

        Assert.InRange(results.Sum(static one => one.Settled), count / 10, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Refused), 1, count / 2);
        Assert.InRange(results.Sum(static one => one.Lost), 1, count / 2);
    }
}
