using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>
/// Brings the tables of docs/internals/rule-tests.md up to date. A row gets what cites its rule, and loses what no
/// longer exists. It keeps the rest, because many older tests and mutants cite no rule.
/// </summary>
internal sealed partial class RuleCatalog(RuleIndex index)
{
    private const string Root = "../../";
    private const string NoEntry = "none yet";
    private const string Places = "\n## Files of the mutants\n";

    /// <param name="page">The present text.</param>
    /// <param name="rules">The codes of all rules, in the order of the design.</param>
    public string Update(string page, IReadOnlyList<string> rules)
    {
        var text = Link().Replace(page.Split(Places)[0], link => Relink(link.Groups["path"].Value) ?? link.Value);
        var lines = text.Split('\n').ToList();
        lines.RemoveAll(line => RuleOf(line) is { } rule && !rules.Contains(rule));
        foreach (var (before, rule) in rules.Zip(rules.Skip(1)))
        {
            if (!lines.Exists(line => RuleOf(line) == rule))
            {
                var place = lines.FindIndex(line => RuleOf(line) == before);
                var cells = Enumerable.Repeat(NoEntry, CellsOf(lines[place]).Length - 1);
                lines.Insert(place + 1, RowOf([rule, .. cells]));
            }
        }

        lines = lines.ConvertAll(line => line.StartsWith("| ", StringComparison.Ordinal) ? Fill(line) : line);
        return $"{string.Join('\n', lines)}{Places}\n{string.Join('\n', ListFiles(lines))}\n";
    }

    private static string[] CellsOf(string row) => row[2..^2].Split(" | ");

    private static string RowOf(IEnumerable<string> cells) => $"| {string.Join(" | ", cells)} |";

    private static string? RuleOf(string line) =>
        Row().Match(line) is { Success: true } row ? row.Groups["code"].Value : null;

    private static string LinkTo(string path, string text) => $"[{text}]({Root}{path})";

    private string? Relink(string path) => index.Locate(path) is { } found ? $"]({Root}{found})" : null;

    private string Fill(string row)
    {
        var (cells, rule) = (CellsOf(row), RuleOf(row) ?? "");
        cells[^1] = Merge(
            cells[^1],
            index.TestsOf(rule).Select(file => (file, LinkTo(file, Path.GetFileNameWithoutExtension(file)))),
            from mutant in index.Mutants where mutant.Rules.Contains(rule) select $"`{mutant.Name}`");
        if (cells.Length == 3 && rule is not "")
        {
            var code = index.CodeOf(rule).Select(file => (file, LinkTo(file, Path.GetFileName(file))));
            cells[1] = Merge(cells[1], code, []);
        }

        return RowOf(cells);
    }

    /// <summary>New links go behind the last link of the cell, and new mutants to its end.</summary>
    private string Merge(string cell, IEnumerable<(string Path, string Link)> files, IEnumerable<string> mutants)
    {
        var items = cell.Split(", ").Where(item => item is not NoEntry && Exists(item)).ToList();
        items.InsertRange(
            items.FindLastIndex(item => item.StartsWith('[')) + 1,
            from file in files
            where !cell.Contains($"({Root}{file.Path})", StringComparison.Ordinal)
                && !items.Contains($"`{Path.GetFileNameWithoutExtension(file.Path)}`")
            select file.Link);
        items.AddRange([.. mutants.Except(items)]);
        return items is [] ? NoEntry : string.Join(", ", items);
    }

    private bool Exists(string item) =>
        Link().Match(item) is { Success: true } link ? index.Locate(link.Groups["path"].Value) is not null
        : MutantName().Match(item) is not { Success: true } name || index.HasMutant(name.Groups["name"].Value);

    private IEnumerable<string> ListFiles(List<string> lines)
    {
        var rules = (from line in lines
                     let rule = RuleOf(line)
                     where rule is not null
                     from item in CellsOf(line)[^1].Split(", ")
                     select (item, rule)).ToList();
        return
        [
            "| file | rules that its mutants break |",
            "| --- | --- |",
            .. from mutant in index.Mutants
               group $"`{mutant.Name}`" by mutant.File into file
               let broken = rules.Where(one => file.Contains(one.item)).Select(one => one.rule).Distinct()
               select RowOf(
                   [LinkTo(file.Key, Path.GetFileName(file.Key)), string.Join(", ", broken.DefaultIfEmpty("others"))]),
        ];
    }

    [GeneratedRegex(@"^\| (?<code>[A-Z]?\d+) \|")]
    private static partial Regex Row();

    [GeneratedRegex(@"\]\(\.\./\.\./(?<path>[^)#]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex("^`(?<name>[a-z]+(-[a-z]+)+)`$")]
    private static partial Regex MutantName();
}
