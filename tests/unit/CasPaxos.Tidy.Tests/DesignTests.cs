using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>
/// Comments and tests cite safety rules and traps by number. docs/internals/design.md explains the rules, and
/// docs/internals/rule-tests.md names the tests of each rule and trap. <see cref="TidyTests"/> checks for all pages
/// that linked files exist.
/// </summary>
public sealed partial class DesignTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "docs", "internals");

    private static readonly string Design = File.ReadAllText(Path.Combine(Folder, "design.md"));

    private static readonly string CatalogPath = Path.Combine(Folder, "rule-tests.md");

    private static readonly string Catalog = File.ReadAllText(CatalogPath);

    /// <summary>The rules whose rows say that they have no test yet.</summary>
    private static readonly string[] Untested = ["F3"];

    [Fact]
    public void The_tables_of_the_rules_say_what_the_code_says()
    {
        var text = new RuleCatalog(RuleIndex.OfCheckout()).Update(Catalog, [.. Codes(Rule().Matches(Design))]);
        if (Environment.GetEnvironmentVariable("CASPAXOS_WRITE_DOCS") is not null)
        {
            File.WriteAllText(CatalogPath, text);
        }

        Assert.True(text == File.ReadAllText(CatalogPath), "rule-tests.md is out of date. Run scripts/references.sh.");
    }

    [Fact]
    public void Every_rule_and_trap_that_is_cited_is_explained()
    {
        var explained = Codes(Rule().Matches(Design).Concat(Trap().Matches(Catalog))).ToHashSet();

        var unknown = from file in Repository.Files("*.cs", "*.sql", "*.md", "*.sh", "*.txt")
                      from Match citation in Citation().Matches(File.ReadAllText(file))
                      from Capture code in citation.Groups["code"].Captures
                      where !explained.Contains(code.Value.TrimStart('0'))
                      select $"{Repository.Relative(file)}: {citation.Value}";

        Assert.Equal([], unknown);
    }

    [Fact]
    public void Every_test_and_mutant_that_the_pages_name_exists()
    {
        var tests = string.Concat(SourcesBelow("tests/"));

        // Tests are named in full or by the beginning of the name, mutants by their names in quotation marks.
        var missing = from Match name in Name().Matches(Design + Catalog)
                      let text = name.Groups["name"].Value
                      let isMutant = text.Contains('-', StringComparison.Ordinal)
                      where !(isMutant
                          ? tests.Contains($"\"{text}\"", StringComparison.Ordinal)
                          : Regex.IsMatch(tests, $@"(void|Task) {text}(_|\()"))
                      select text;

        Assert.Equal([], missing);
    }

    [Fact]
    public void Every_rule_has_a_row_that_names_a_test_or_a_mutant()
    {
        var rows = Row().Matches(Catalog);

        var untested = rows.Where(row => !Link().IsMatch(row.Value) && !Name().IsMatch(row.Value));

        Assert.Equal(Codes(Rule().Matches(Design)), Codes(rows));
        Assert.Equal(Untested, Codes(untested));
    }

    [Fact]
    public void Every_mutant_of_the_simulator_is_named()
    {
        var mutants = RuleIndex.OfCheckout().Mutants
            .Where(mutant => mutant.File.StartsWith("tests/tools/CasPaxos.Simulation/", StringComparison.Ordinal))
            .Select(mutant => mutant.Name).ToList();

        Assert.Contains("no-fence", mutants);
        Assert.Equal([], mutants.Where(name => !Catalog.Contains($"`{name}`", StringComparison.Ordinal)));
    }

    [Fact]
    public void Every_trap_names_tests_that_cite_it()
    {
        var traps = from Match trap in Trap().Matches(Catalog)
                    let code = trap.Groups["code"].Value
                    let files = Link().Matches(trap.Value).Select(link => link.Groups["file"].Value).ToList()
                    where files.Count == 0 || files.Exists(file => !Cites(file, code))
                    select code;

        Assert.Equal([], traps);
    }

    private static IEnumerable<string> Codes(IEnumerable<Match> matches) =>
        matches.Select(match => match.Groups["code"].Value);

    private static IEnumerable<string> SourcesBelow(string folder) => Repository.Files("*.cs")
        .Where(file => Repository.Relative(file).StartsWith(folder, StringComparison.Ordinal))
        .Select(File.ReadAllText);

    private static bool Cites(string file, string code) =>
        Regex.IsMatch(File.ReadAllText(Path.Combine(Repository.Root, file)), $@"{code}\b");

    /// <summary>The beginning of a rule in the design.</summary>
    [GeneratedRegex(@"^((?<code>\d+)\. \*\*|- \*\*(?<code>[A-Z]\d+)\. )", RegexOptions.Multiline)]
    private static partial Regex Rule();

    /// <summary>The row of a rule in the catalog.</summary>
    [GeneratedRegex(@"^\| (?<code>[A-Z]?\d+) \|.*$", RegexOptions.Multiline)]
    private static partial Regex Row();

    /// <summary>The row of a trap in the catalog.</summary>
    [GeneratedRegex(@"^\| (?<code>T-[A-Z]\d+) \|.*$", RegexOptions.Multiline)]
    private static partial Regex Trap();

    /// <summary>
    /// For example rules 2 to 4, rules 1, 6 and 19, a test of rule 09, or a trap. It may continue on the next line.
    /// </summary>
    [GeneratedRegex(
        @"\b[Rr]ules?[\s/]+(?<code>[A-Z]?\d+)((,| and| to)[\s/]+(?<code>[A-Z]?\d+))*"
        + @"|\bRule_(?<code>\d+)_|\b(?<code>T-[A-Z]\d+)\b")]
    private static partial Regex Citation();

    /// <summary>The name of a test, or of a mutant.</summary>
    [GeneratedRegex("`(?<name>[A-Za-z0-9]+(_[A-Za-z0-9]+)+|[a-z]+(-[a-z]+)+)`")]
    private static partial Regex Name();

    /// <summary>A link to a test.</summary>
    [GeneratedRegex(@"\]\(\.\./\.\./(?<file>tests/[^)]+\.cs)\)")]
    private static partial Regex Link();
}
