using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>What the source says of the rules: which classes and mutants cite them, and where the files are.</summary>
/// <param name="sources">The text of each C# file, by its path in the checkout.</param>
/// <param name="paths">All files and folders of the checkout.</param>
internal sealed partial class RuleIndex(IReadOnlyDictionary<string, string> sources, IReadOnlySet<string> paths)
{
    private readonly ILookup<string, string> _classes = (
        from file in sources
        from Match summary in ClassSummary().Matches(file.Value)
        from rule in CitedIn(summary.Value)
        select (rule, file.Key)).Distinct().ToLookup(one => one.rule, one => one.Key);

    private readonly HashSet<string> _quoted =
    [
        .. from file in sources
           where file.Key.StartsWith("tests/", StringComparison.Ordinal)
           from Match name in QuotedName().Matches(file.Value)
           select name.Groups["name"].Value,
    ];

    /// <summary>In the order of their files. Each has the rules that its sentence cites.</summary>
    public IReadOnlyList<(string Name, string File, string[] Rules)> Mutants { get; } =
    [
        .. from file in sources
           where file.Value.Contains("Patch(", StringComparison.Ordinal) && !file.Key.Contains(".Tidy.Tests/")
           from Match mutant in Mutant().Matches(file.Value)
           select (mutant.Groups["name"].Value, file.Key, CitedIn(mutant.Groups["sentence"].Value).ToArray()),
    ];

    public static RuleIndex OfCheckout() => new(
        Repository.Files("*.cs").ToDictionary(Repository.Relative, File.ReadAllText),
        Repository.Files("*").SelectMany(file => new[] { file, Path.GetDirectoryName(file)! })
            .Select(Repository.Relative).ToHashSet());

    /// <summary>Returns the files of the libraries with a class whose summary cites a rule.</summary>
    public IEnumerable<string> CodeOf(string rule) =>
        _classes[rule].Where(file => file.StartsWith("src/", StringComparison.Ordinal));

    public IEnumerable<string> TestsOf(string rule) => _classes[rule].Where(
        file => file.EndsWith("Tests.cs", StringComparison.Ordinal)
            || file.EndsWith("Suite.cs", StringComparison.Ordinal));

    /// <summary>Some simulations declare their mutants in forms of their own, so any quoted name counts.</summary>
    public bool HasMutant(string name) => _quoted.Contains(name);

    /// <summary>Follows a file that has moved. Returns null if it is gone, or if several have its name.</summary>
    public string? Locate(string path) => paths.Contains(path) ? path
        : paths.Where(other => Path.GetFileName(other) == Path.GetFileName(path)).ToList() is [var moved] ? moved
        : null;

    private static IEnumerable<string> CitedIn(string text) =>
        from Match citation in Citation().Matches(text)
        from Capture code in citation.Groups["code"].Captures
        select code.Value;

    [GeneratedRegex(@"\b[Rr]ules?[\s/]+(?<code>[A-Z]?\d+)((,| and| to)[\s/]+(?<code>[A-Z]?\d+))*")]
    private static partial Regex Citation();

    /// <summary>Only the comments of types begin in the first column.</summary>
    [GeneratedRegex(@"^/// <summary>.*?</summary>", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex ClassSummary();

    /// <summary>A call of the constructor, or of a factory, or the data of a theory.</summary>
    [GeneratedRegex(@"\b(new|Mutant|Of\w*|InlineData)\(\s*""(?<name>[a-z]+(-[a-z]+)+)"",\s*(""(?<sentence>[^""]*)"")?")]
    private static partial Regex Mutant();

    [GeneratedRegex(@"""(?<name>[a-z]+(-[a-z]+)+)""")]
    private static partial Regex QuotedName();
}
