namespace CasPaxos.Simulation.Tests;

/// <summary>The exhaustive model can fail. The command line runs it on the real code, and on more mutants.</summary>
public sealed class ModelTests
{
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("seal-by-a-quorum")]
    [InlineData("erase-at-a-quorum")]
    [InlineData("prepare-by-the-new-half")]
    public void A_broken_rule_is_found_and_its_steps_are_printed(string name)
    {
        using var output = new StringWriter();

        Assert.Equal(0, ModelReport.RunMutants(MutantCatalog.Find(name), output));
        Assert.Matches("(?s)to slot .*Then a read can find", output.ToString());
    }

    [Fact]
    public void Every_scenario_names_mutants_of_the_core() => Assert.All(ModelScenario.All, scenario =>
    {
        Assert.NotEmpty(scenario.Catches);
        Assert.All(
            scenario.Catches.SelectMany(name => MutantCatalog.Find(name)!.Patches),
            patch => Assert.StartsWith("core/", patch.File, StringComparison.Ordinal));
    });

    [Fact]
    public void Each_state_counts_once_while_the_table_grows()
    {
        var seen = new SeenStates();
        var hashes = Enumerable.Range(0, 10_000).Select(number => new ModelState { History = number }.Hash).ToList();

        Assert.All(hashes, hash => Assert.True(seen.Add(hash)));
        Assert.All(hashes, hash => Assert.False(seen.Add(hash)));
    }
}
