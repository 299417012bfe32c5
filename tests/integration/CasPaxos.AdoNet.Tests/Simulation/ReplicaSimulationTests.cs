using CasPaxos.Simulation;

namespace CasPaxos.AdoNet.Tests;

/// <summary>Rules 2, 3 and 31 for a replica that commits on conditions. See <see cref="ReplicaRun"/>.</summary>
public sealed class ReplicaSimulationTests
{
    private const string Replica = "OptimisticReplica.cs";
    private const string Durable = "DurableRows.cs";

    private static readonly Mutant[] All =
    [
        new(
            "sql-read-without-flush",
            "A read shows a commit that a crash can still undo.",
            new Patch(Replica, "await tables.FlushAsync();", "")),
        new(
            "sql-any-known-row-is-durable",
            "A row counts as on disk because an earlier stamp of it was.",
            new Patch(Durable, "Find(row.Key)?.Stamp == row.Stamp", "Find(row.Key) is not null")),
        new(
            "sql-answer-from-memory",
            "A refusal rests on what the process remembers, which no commit compares.",
            new Patch(Replica, "is { DoesEachCallChange: true } guessed", "is { Changes: true } guessed")),
        new(
            "sql-memory-outlives-erasure",
            "Remembered rows are used in a later generation, although they may have been erased.",
            new Patch(Durable, "(_young, _old, _youngBytes) = ([], [], 0);", "")),
        new(
            "sql-prepare-from-memory",
            "A prepare is answered without a read, and so without the value.",
            new Patch(Durable, "request is not AcceptorRequest.Accept ||", "")),
        new(
            "sql-conflict-ignored",
            "A write that another process has overtaken counts as stored.",
            new Patch(Replica, "WriteAsync(head, plan.Writes))", "WriteAsync(head, plan.Writes) && false)")),
        new(
            "sql-erase-without-floor",
            "An erasure leaves the floors as they were.",
            new Patch(Replica, "head.State.With(plan.Floors)", "head.State")),
        new(
            "sql-guess-during-hold",
            "A write without a read does not wait for a backup.",
            new Patch(Durable, "_head is not { State.Hold: null } head", "_head is not { } head")),
        new(
            "sql-release-after-break",
            "A backup keeps its snapshot although a writer has ended its hold.",
            new Patch(Replica, "if (head.Generation != held.Generation)", "if (false)")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void Some_seeds_have_no_violation()
    {
        var runs = SeedLoop.Require(ReplicaRun.Run, first: 0, count: 30);

        Assert.InRange(runs.Sum(static run => run.Replies), 3_000, 30_000);
        Assert.InRange(runs.Sum(static run => run.Conflicts), 300, 30_000);
        Assert.InRange(runs.Sum(static run => run.Holds), 30, 3_000);
    }

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => SeedLoop.Require(ReplicaRun.Run, first: 0, count: 1_000);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(ReplicaRun));

        Assert.NotNull(SeedLoop.Hunt(broken, first: 0, count: 300).Violation);
    }
}
