using System.Formats.Tar;
using System.IO.Compression;
using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>The pages of this checkout, or those of the last release, from scripts/released-manual.sh.</summary>
/// <param name="Name">The commit of the release, or <c>today</c>.</param>
/// <param name="Texts">The text of each page, by its path in the checkout.</param>
internal sealed partial record Manual(string Name, IReadOnlyDictionary<string, string> Texts)
{
    private const string ReferenceFolder = "docs/reference/";

    public static Manual Today { get; } = new("today", CommandBlock.Pages
        .Concat(References.Product.Packages.Select(package => $"src/{package}/README.md"))
        .ToDictionary(page => page, page => File.ReadAllText(Checkout.PathOf(page))));

    public static Manual Released { get; } =
        Read(Directory.GetFiles(Checkout.PathOf("compatibility", "manuals")).Single());

    /// <summary>Today's manual comes first.</summary>
    public static IReadOnlyList<Manual> All { get; } = [Today, Released];

    /// <summary>
    /// Leaves out the readmes of packages and deployments, which need feeds and other machines, and the page on
    /// testing, whose commands start tests and campaigns.
    /// </summary>
    public IEnumerable<string> Pages => Texts.Keys.Where(page => Path.GetFileName(page) != "testing.md")
        .Where(page => page is "README.md" or "samples/README.md" || page.StartsWith("docs/", StringComparison.Ordinal))
        .Order(StringComparer.Ordinal);

    /// <summary>The whole programs. The name of each is its page and its number among that page's programs.</summary>
    public IEnumerable<(string Name, string Text)> Programs => Texts.Keys.Order(StringComparer.Ordinal).SelectMany(
        page => ExamplesOf(page).Where(IsProgram).Select((text, index) => ($"{page} {index + 1}", text)));

    /// <summary>The programs of some guides, with the later examples that use their variables.</summary>
    public IEnumerable<(string Name, string Text)> ContinuedPrograms =>
    [
        ("docs/coordination.md", string.Concat(WithReference("docs/coordination.md").SelectMany(ExamplesOf))),
        Continue("docs/registers.md"),
        Continue("docs/grain-storage.md"),
    ];

    public static bool IsProgram(string example) => Using().IsMatch(example);

    public static Manual Named(string name) => All.Single(manual => manual.Name == name);

    /// <summary>The blocks of a page, in their order; none if this manual lacks the page.</summary>
    public IReadOnlyList<CommandBlock> BlocksOf(string page) =>
        CommandBlock.Find(page, Texts.GetValueOrDefault(page, "").Split('\n'));

    /// <summary>
    /// The blocks that one reader types who begins with this page. Nobody begins with the reference page of a guide:
    /// its commands follow the guide's, on the same cluster. The references of the guides with TLS are the exception,
    /// because their commands are for a cluster without it.
    /// </summary>
    public IEnumerable<CommandBlock> BlocksFrom(string page)
    {
        var withTls = CommandBlock.TlsDrill;
        if (withTls.Contains(page))
        {
            return page == withTls[0] ? withTls.SelectMany(BlocksOf) : [];
        }

        var guides = page == CommandBlock.Drill[0] ? CommandBlock.Drill : [page];
        return Pages.Except(withTls).Any(guide => ReferenceOf(guide) == page)
            ? []
            : guides.SelectMany(WithReference).SelectMany(BlocksOf);
    }

    public List<string> ExamplesOf(string page) =>
        [.. Example().Matches(Texts[page]).Select(match => match.Groups["code"].Value)];

    /// <summary>The page of the same name in docs/reference; null for a page that is there itself.</summary>
    private static string? ReferenceOf(string page) =>
        page.StartsWith(ReferenceFolder, StringComparison.Ordinal) ? null : ReferenceFolder + Path.GetFileName(page);

    private IEnumerable<string> WithReference(string page) =>
        ReferenceOf(page) is { } reference && Texts.ContainsKey(reference) ? [page, reference] : [page];

    private (string Name, string Text) Continue(string page)
    {
        const string End = "await host.StopAsync();";
        var further = WithReference(page).SelectMany(one => Example().Matches(Texts[one]))
            .Where(example => example.Groups["continues"].Success)
            .Select(example => $"{{\n{example.Groups["code"]}}}\n");
        var program = ExamplesOf(page).First(example => example.Contains("builder.UseOrleans("));
        return (page, program.Replace(End, string.Concat(further) + End));
    }

    private static Manual Read(string archive)
    {
        var texts = new Dictionary<string, string>();
        using var reader = new TarReader(new GZipStream(File.OpenRead(archive), CompressionMode.Decompress));
        while (reader.GetNextEntry() is { } entry)
        {
            if (entry is { EntryType: TarEntryType.RegularFile, DataStream: { } content })
            {
                using var text = new StreamReader(content, leaveOpen: true);
                texts[entry.Name] = text.ReadToEnd();
            }
        }

        return new(Path.GetFileName(archive).Split('.')[0], texts);
    }

    [GeneratedRegex(@"(?<continues><!-- continues -->\n)?```csharp\n(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example();

    [GeneratedRegex(@"\A(#pragma .*\n+)*using [\w.]+;")]
    private static partial Regex Using();
}
