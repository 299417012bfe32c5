using CasPaxos.Orleans.Moving;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Which copy jobs keep a move from ending, because they may have looked in the wrong place.</summary>
public sealed class EmptyJobTests
{
    private static readonly CopyCounts Nothing = new(0, 0, 0, 0, Finished: true, default);

    /// <summary>In each of these moves, exactly the first job is empty.</summary>
    private static readonly (string Name, CopyCounts Counts)[][] Moves =
    [
        [("wrong-ids", Nothing with { Absent = 3 })],
        [("own", Nothing), ("other", Nothing), ("confirmed-empty:other", Nothing)],
        [("own", Nothing), ("import-adonet:a", Nothing with { Copied = 1 }), ("import-adonet:b", Nothing)],
        [("import-adonet:a", Nothing), ("own", Nothing with { Present = 1 })],
    ];

    [Fact]
    public void Only_its_own_confirmation_or_a_row_of_the_same_table_excuses_an_empty_job() =>
        Assert.All(Moves, static jobs => Assert.Equal([jobs[0].Name], Find(typeof(EmptyJobs), jobs)));

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("empty-trusts-wrong-ids", "Copied: 0, Present: 0 }", "Copied: 0, Present: 0, Absent: 0 }")]
    [InlineData("empty-takes-any-confirmation", "ContainsKey(Prefix + job.Key)", "Keys.Any(IsConfirmation)")]
    [InlineData("empty-trusts-any-import", "hasImported && IsImport(job.Key)", "hasImported")]
    [InlineData("empty-trusts-any-row", "IsImport(job.Key) && job.Value is not", "job.Value is not")]
    public void A_mutant_lets_a_move_end(string name, string text, string broken)
    {
        var mutant = new Mutant(name, "States stay in the source.", new Patch("empty/EmptyJobs.cs", text, broken));

        var rules = MutantCompiler.Build(mutant, typeof(EmptyJobs));

        Assert.Contains(Moves, jobs => !Find(rules, jobs).Any());
    }

    private static IEnumerable<string> Find(Type rules, (string Name, CopyCounts Counts)[] jobs)
    {
        var move = MoveRecord.Report(jobs.ToDictionary())(MoveRecord.Begin(new("s", "Default", "grains"), default));
        return (IEnumerable<string>)rules.GetMethod(nameof(EmptyJobs.Find))!.Invoke(null, [move])!;
    }
}
