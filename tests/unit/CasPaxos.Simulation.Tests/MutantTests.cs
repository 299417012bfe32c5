namespace CasPaxos.Simulation.Tests;

public sealed class MutantTests
{
    [Fact]
    public void Each_mutant_has_a_name_of_its_own_and_a_sentence()
    {
        var names = MutantCatalog.All.Select(mutant => mutant.Name).ToList();

        Assert.Equal(names.Count, names.Distinct().Count());
        Assert.All(MutantCatalog.All, mutant => Assert.EndsWith(".", mutant.Sentence, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_patch_fits_the_code_as_it_is_today()
    {
        Assert.All(MutantCatalog.All, mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));
    }

    /// <summary>These folders hold only some files of a library, so a change elsewhere can break them.</summary>
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("roots/")]
    [InlineData("streams/")]
    public void The_first_mutant_of_a_folder_compiles(string folder)
    {
        var mutant = MutantCatalog.All.First(one => one.Patches[0].File.StartsWith(folder, StringComparison.Ordinal));

        Assert.NotEmpty(MutantLoader.Load(mutant).GetTypes());
    }

    [Fact]
    public void A_patch_that_fits_nowhere_is_an_error_and_not_a_survivor()
    {
        var stale = new Mutant(
            "stale", "Changes code that is not there.", new Patch("core/Acceptor.cs", "no such text", ""));

        var failure = Assert.Throws<InvalidOperationException>(() => MutantRunner.Run(stale));

        Assert.Contains("the mutant must follow", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_patch_that_fits_twice_is_an_error()
    {
        var vague = new Mutant("vague", "Changes anything.", new Patch("core/Acceptor.cs", "Ballot", "Ballot"));

        Assert.Throws<InvalidOperationException>(() => MutantCompiler.Apply(vague));
    }

    [Fact]
    [Trait("Category", "Slow")] // It needs git, and a checkout that is a repository.
    public void A_mutant_of_an_unchanged_file_is_selected_only_if_it_is_new()
    {
        Mutant[] mutants =
        [
            new("no-fence", "Its file is the same.", new Patch("core/LICENSE", "", "")),
            new("not-in-the-commit", "It is new.", new Patch("core/LICENSE", "", "")),
        ];

        Assert.Equal(mutants[1..], MutantCatalog.SelectChanged(mutants, "HEAD"));
    }

    /// <summary>Otherwise a script that always fails here would catch every mutant.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void A_mutant_that_breaks_nothing_survives()
    {
        var harmless = new Mutant("harmless", "Changes a comment.", new Patch("core/Acceptor.cs", "Fence first", ""));

        Assert.Null(MutantRunner.Run(harmless).CaughtBy);
    }
}
