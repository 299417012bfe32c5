using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>An example that begins with its usings is a whole program, which a reader can paste and build.</summary>
public sealed partial class PageExampleTests
{
    public static TheoryData<string> PagesWithPrograms =>
        [.. CommandBlock.Pages.Where(page => ExamplesOf(page).Exists(IsProgram))];

    [Theory]
    [MemberData(nameof(PagesWithPrograms))]
    public void Every_program_of_a_page_compiles(string page) =>
        Assert.Equal([], ExamplesOf(page).Where(IsProgram).SelectMany(ExampleCompiler.Errors));

    [Fact]
    public void Every_page_on_an_API_begins_with_a_program()
    {
        var parts = File.ReadAllText(Checkout.PathOf("docs", "README.md")).Split("\n## ")
            .Where(text => text.Split('\n')[0] is "Build" or "Advanced");
        var pages = Regex.Matches(string.Concat(parts), @"\]\(([\w-]+\.md)\)").Select(link => $"docs/{link.Groups[1]}")
            .Where(page => page is not ("docs/databases.md" or "docs/weights.md")).ToList();

        Assert.NotEmpty(pages);
        Assert.Equal([], pages.Where(page => ExamplesOf(page) is not [var first, ..] || !IsProgram(first)));
    }

    [Fact]
    public void The_examples_of_coordination_compile_as_one_program() =>
        Assert.Equal([], ExampleCompiler.Errors(string.Concat(ExamplesOf("docs/coordination.md"))));

    /// <summary>The later examples use the variables of the page's program.</summary>
    [Theory]
    [InlineData("docs/registers.md")]
    [InlineData("docs/grain-storage.md")]
    public void The_examples_that_continue_a_program_compile_in_it(string page)
    {
        const string End = "await host.StopAsync();";
        var program = ExamplesOf(page)[0];
        var text = File.ReadAllText(Checkout.PathOf(page));
        var further = Regex.Matches(text, "<!-- continues -->\n```csharp\n(.*?)```", RegexOptions.Singleline);

        Assert.Contains(End, program);
        Assert.NotEmpty(further);
        Assert.Equal([], ExampleCompiler.Errors(
            program.Replace(End, string.Concat(further.Select(example => $"{{\n{example.Groups[1]}}}\n")) + End)));
    }

    private static List<string> ExamplesOf(string page) =>
        [.. Example().Matches(File.ReadAllText(Checkout.PathOf(page))).Select(match => match.Groups["code"].Value)];

    private static bool IsProgram(string example) => Using().IsMatch(example);

    [GeneratedRegex(@"```csharp\n(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();

    [GeneratedRegex(@"\A(#pragma .*\n+)*using [\w.]+;")]
    private static partial Regex Using();
}
