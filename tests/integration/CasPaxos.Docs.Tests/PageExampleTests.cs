using System.Text.RegularExpressions;

namespace CasPaxos.Docs.Tests;

/// <summary>An example that begins with its usings is a whole program, which a reader can paste and build.</summary>
public sealed class PageExampleTests
{
    public static TheoryData<string> PagesWithPrograms =>
        [.. Manual.Today.Pages.Where(page => Manual.Today.ExamplesOf(page).Exists(Manual.IsProgram))];

    public static TheoryData<string> ContinuedPrograms => [.. Manual.Today.ContinuedPrograms.Select(one => one.Name)];

    [Theory]
    [MemberData(nameof(PagesWithPrograms))]
    public void Every_program_of_a_page_compiles(string page) =>
        Assert.Equal([], Manual.Today.ExamplesOf(page).Where(Manual.IsProgram).SelectMany(ExampleCompiler.Errors));

    [Fact]
    public void Every_program_of_the_last_release_compiles_with_the_examples_that_continue_it() => Assert.Equal(
        [],
        from program in Manual.Released.Programs.Concat(Manual.Released.ContinuedPrograms).ExceptBy(
            Manual.Today.Programs.Concat(Manual.Today.ContinuedPrograms).Select(one => one.Text), one => one.Text)
        from error in ExampleCompiler.Errors(program.Text)
        select $"{program.Name}: {error}");

    [Fact]
    public void Every_page_on_an_API_begins_with_a_program()
    {
        var part = Manual.Today.Texts["docs/README.md"].Split("\n## ").Single(text => text.Split('\n')[0] is "Build");
        var pages = Regex.Matches(part, @"\]\(([\w-]+\.md)\)").Select(link => $"docs/{link.Groups[1]}")
            .Except(["docs/outbox.md", "docs/transactional-states.md"]) // They continue the sample and another page.
            .ToList();

        Assert.NotEmpty(pages);
        Assert.Equal(
            [], pages.Where(page => Manual.Today.ExamplesOf(page) is not [var first, ..] || !Manual.IsProgram(first)));
    }

    [Theory]
    [MemberData(nameof(ContinuedPrograms))]
    public void The_examples_that_continue_a_program_compile_in_it(string page)
    {
        var whole = Manual.Today.ContinuedPrograms.Single(one => one.Name == page).Text;

        Assert.NotEqual(Manual.Today.ExamplesOf(page)[0], whole);
        Assert.Equal([], ExampleCompiler.Errors(whole));
    }
}
