using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Commands that a page tells its reader to type: an indented block, or a fenced block of a shell.</summary>
/// <param name="Page">The path of the page in the checkout.</param>
/// <param name="Line">The number of its first line; the page begins with line 1.</param>
/// <param name="Text">The text of the block, without the indentation.</param>
internal sealed partial record CommandBlock(string Page, int Line, string Text)
{
    private static readonly string[] Shells = ["", "sh", "bash", "shell", "console"];

    /// <summary>The pages for readers.</summary>
    public static IReadOnlyList<string> Pages { get; } =
    [
        .. new[] { Checkout.PathOf("README.md"), Checkout.PathOf("samples", "README.md") }
            .Concat(Directory.GetFiles(Checkout.PathOf("docs"), "*.md", SearchOption.AllDirectories))
            .Select(page => Path.GetRelativePath(Checkout.Root, page))
            .Order(StringComparer.Ordinal),
    ];

    /// <summary>
    /// The pages for operators. They share one cluster, and each finds it as the page before has left it.
    /// </summary>
    public static IReadOnlyList<string> Drill { get; } =
    [
        "docs/commands.md", "docs/deployment.md", "docs/runbooks/restart.md", "docs/runbooks/catch-up.md",
        "docs/runbooks/self-healing.md", "docs/runbooks/damaged-data.md", "docs/upgrade.md",
        "docs/runbooks/replace-replica.md",
    ];

    /// <summary>
    /// The guides for the cluster that the first of them deploys, with TLS and encrypted backups. Each finds that
    /// cluster as the guide before has left it.
    /// </summary>
    public static IReadOnlyList<string> TlsDrill { get; } =
    [
        "docs/production.md", "docs/continuous-backup.md", "docs/undo.md", "docs/security.md", "docs/recovery.md",
        "docs/runbooks/disk-full.md", "docs/runbooks/salvage.md",
    ];

    /// <summary>The blocks of a page, in their order.</summary>
    public static IReadOnlyList<CommandBlock> OfPage(string page) =>
        Find(page, File.ReadAllLines(Checkout.PathOf(page)));

    /// <summary>Finds the blocks in these lines.</summary>
    public static IReadOnlyList<CommandBlock> Find(string page, IReadOnlyList<string> lines)
    {
        var blocks = new List<CommandBlock>();
        var inList = false;
        for (var line = 0; line < lines.Count; line++)
        {
            var text = lines[line];
            var begin = line;
            if (Fence().Match(text) is { Success: true } fence)
            {
                var inside = new List<string>();
                while (++line < lines.Count && lines[line].Trim() != "```")
                {
                    inside.Add(lines[line][Math.Min(Indentation(lines[line]), fence.Groups[1].Length)..]);
                }

                if (Shells.Contains(fence.Groups[2].Value))
                {
                    blocks.Add(new CommandBlock(page, begin + 2, string.Join('\n', inside)));
                }
            }
            else if (!inList && Indentation(text) >= 4 && (line == 0 || lines[line - 1].Length == 0))
            {
                while (line + 1 < lines.Count && Indentation(lines[line + 1]) >= 4)
                {
                    line++;
                }

                var inside = lines.Take(line + 1).Skip(begin).Select(one => one[4..]);
                blocks.Add(new CommandBlock(page, begin + 1, string.Join('\n', inside)));
            }
            else if (text.Length > 0 && Indentation(text) == 0)
            {
                inList = ListItem().IsMatch(text); // Indented lines below it belong to the list item.
            }
        }

        return blocks;
    }

    private static int Indentation(string line) => line.Length - line.TrimStart(' ').Length;

    [GeneratedRegex("^( *)```(.*)$")]
    private static partial Regex Fence();

    [GeneratedRegex(@"^([-*+]|\d+\.) ")]
    private static partial Regex ListItem();
}
