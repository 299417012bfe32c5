using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>
/// If a link names a heading, the page has this heading. <see cref="TidyTests"/> checks that the page exists.
/// </summary>
public sealed partial class LinkTests
{
    [Fact]
    public void Every_link_to_a_heading_leads_to_one()
    {
        var broken = from page in Repository.Files("*.md")
                     from Match link in Link().Matches(File.ReadAllText(page))
                     let path = link.Groups["page"].Value
                     let target = path.Length == 0 ? page : Path.Combine(Path.GetDirectoryName(page)!, path)
                     where File.Exists(target) && !Headings(target).Contains(link.Groups["heading"].Value)
                     select $"{Repository.Relative(page)}: {link.Value[2..^1]}";

        Assert.Equal([], broken);
    }

    /// <summary>
    /// The headings of a page in the form that links use: lower case, with hyphens and without other signs. An
    /// anchor in HTML counts as a heading.
    /// </summary>
    private static HashSet<string> Headings(string page) =>
    [
        .. from Match heading in Heading().Matches(File.ReadAllText(page))
           select Sign().Replace(heading.Groups["text"].Value.Trim().ToLowerInvariant(), "").Replace(' ', '-'),
        .. Anchor().Matches(File.ReadAllText(page)).Select(anchor => anchor.Groups["id"].Value),
    ];

    [GeneratedRegex(@"\]\((?<page>[^)#:]*)#(?<heading>[^)]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^#+ (?<text>.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex("<a id=\"(?<id>[^\"]+)\">")]
    private static partial Regex Anchor();

    [GeneratedRegex(@"[^\p{L}\p{N} _-]")]
    private static partial Regex Sign();
}
