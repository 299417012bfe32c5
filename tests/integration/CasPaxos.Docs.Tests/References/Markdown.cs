using System.Text;
using System.Text.RegularExpressions;

namespace CasPaxos.Docs.Tests.References;

/// <summary>Writes the tables of the reference pages.</summary>
internal static partial class Markdown
{
    /// <summary>Appends a table, or nothing if it has no rows.</summary>
    public static void AppendTable(this StringBuilder page, string[] head, IEnumerable<string[]> rows)
    {
        var all = rows.ToList();
        if (all.Count > 0)
        {
            page.Append('\n');
            foreach (var row in (string[][])[head, [.. head.Select(_ => "---")], .. all])
            {
                page.Append("| ").AppendJoin(" | ", row.Select(Cell)).Append(" |\n");
            }
        }
    }

    /// <summary>Marks the options and environment variables in a text of <c>--help</c> as code.</summary>
    public static string FromHelp(string? text) => OptionOrVariable().Replace(Escape(text ?? ""), "`$0`");

    /// <summary>Keeps plain text from being taken for markup.</summary>
    public static string Escape(string text) => Markup().Replace(text, @"\$0");

    private static string Cell(string text) => Blanks().Replace(text, " ").Trim().Replace("|", @"\|");

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();

    [GeneratedRegex(@"[<*\[]")]
    private static partial Regex Markup();

    [GeneratedRegex(@"(?<![\w`-])(--[a-z][a-z-]*|CASPAXOS_[A-Z_]+(=\w+)?)")]
    private static partial Regex OptionOrVariable();
}
