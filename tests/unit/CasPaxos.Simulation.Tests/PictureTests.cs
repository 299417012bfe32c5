namespace CasPaxos.Simulation.Tests;

/// <summary>The sequence diagram of a seed.</summary>
public sealed class PictureTests
{
    [Fact]
    public void A_seed_is_one_file_with_its_messages_faults_and_points_of_linearization()
    {
        var page = Draw("--seed 42", exitCode: 0);

        Assert.All(
            ["No violation", "node 0 to store 0", "class=\"fault\"", "class=\"point\"", "takes effect", ".sequence"],
            part => Assert.Contains(part, page));
        Assert.DoesNotMatch("src=|<link|<script|class=\"violation\"", page);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_violation_is_explained_and_marked_in_the_diagram_that_is_open()
    {
        const string Name = "accept-quorum-one-short";
        var seed = MutantRunner.Run(MutantCatalog.Find(Name)!, first: 1).Seed;

        var page = Draw($"--seed {seed} --mutant {Name}", exitCode: 1);

        Assert.Matches("(?s)Violation\\..+<pre.+<details open>.+id=\"violation\"", page.Split("</details>")[0]);
    }

    private static string Draw(string arguments, int exitCode)
    {
        var file = Path.GetTempFileName();
        var command = SimulationCommand.Create().Parse([.. arguments.Split(' '), "--html", file]);
        Assert.Equal(exitCode, command.Invoke(new() { Output = TextWriter.Null }));
        var page = File.ReadAllText(file);
        File.Delete(file);
        return page;
    }
}
