using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>
/// Comments and tests cite safety rules and traps by number. docs/design.md explains them, and names the tests of each
/// one. <see cref="TidyTests"/> checks for all pages that linked files exist.
/// </summary>
public sealed partial class DesignTests
{
    private static readonly string Page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "design.md"));

    [Fact]
    public void Every_rule_and_trap_that_is_cited_is_on_the_page()
    {
        var explained = Rule().Matches(Page).Concat(Trap().Matches(Page)).Select(match => match.Groups["code"].Value)
            .ToHashSet();

        var unknown = from file in Repository.Files("*.cs", "*.sql", "*.md", "*.sh", "*.txt")
                      from Match citation in Citation().Matches(File.ReadAllText(file))
                      from Capture code in citation.Groups["code"].Captures
                      where !explained.Contains(code.Value.TrimStart('0'))
                      select $"{Repository.Relative(file)}: {citation.Value}";

        Assert.Equal([], unknown);
    }

    [Fact]
    public void Every_test_and_mutant_that_the_page_names_exists()
    {
        var tests = string.Concat(Repository.Files("*.cs")
            .Where(file => Repository.Relative(file).StartsWith("tests/", StringComparison.Ordinal))
            .Select(File.ReadAllText));

        // Tests are named in full or by the beginning of the name, mutants by their names in quotation marks.
        var missing = from Match name in Name().Matches(Page)
                      let text = name.Groups["name"].Value
                      let isMutant = text.Contains('-', StringComparison.Ordinal)
                      where !(isMutant
                          ? tests.Contains($"\"{text}\"", StringComparison.Ordinal)
                          : Regex.IsMatch(tests, $@"(void|Task) {text}(_|\()"))
                      select text;

        Assert.Equal([], missing);
    }

    [Fact]
    public void Every_rule_names_a_test_and_every_trap_one_that_cites_it()
    {
        var rules = Rule().Matches(Page)
            .Where(rule => !Link().IsMatch(rule.Value) && !Name().IsMatch(rule.Value))
            .Select(rule => rule.Groups["code"].Value);
        var traps = from Match trap in Trap().Matches(Page)
                    let code = trap.Groups["code"].Value
                    let files = Link().Matches(trap.Value).Select(link => link.Groups["file"].Value).ToList()
                    where files.Count == 0 || files.Exists(file => !Cites(file, code))
                    select code;

        Assert.Equal([], rules.Concat(traps));
    }

    private static bool Cites(string file, string code) =>
        Regex.IsMatch(File.ReadAllText(Path.Combine(Repository.Root, file)), $@"{code}\b");

    /// <summary>A rule of the page, up to the next rule or heading.</summary>
    [GeneratedRegex(
        @"^((?<code>\d+)\. \*\*|- \*\*(?<code>M\d+)\. ).*?(?=^\d+\. |^- |^#)",
        RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Rule();

    /// <summary>A trap of the page, which is a row of a table.</summary>
    [GeneratedRegex(@"^\| (?<code>T-[A-Z]\d+) \|.*$", RegexOptions.Multiline)]
    private static partial Regex Trap();

    /// <summary>
    /// For example rules 2 to 4, rules 1, 6 and 19, a test of rule 09, or a trap. It may continue on the next line.
    /// </summary>
    [GeneratedRegex(
        @"\b[Rr]ules?[\s/]+(?<code>M?\d+)((,| and| to)[\s/]+(?<code>M?\d+))*"
        + @"|\bRule_(?<code>\d+)_|\b(?<code>T-[A-Z]\d+)\b")]
    private static partial Regex Citation();

    /// <summary>The name of a test, or of a mutant.</summary>
    [GeneratedRegex("`(?<name>[A-Za-z0-9]+(_[A-Za-z0-9]+)+|[a-z]+(-[a-z]+)+)`")]
    private static partial Regex Name();

    /// <summary>A link to a test.</summary>
    [GeneratedRegex(@"\]\(\.\./(?<file>tests/[^)]+\.cs)\)")]
    private static partial Regex Link();
}
