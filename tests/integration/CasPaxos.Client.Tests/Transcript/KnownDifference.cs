using System.Text.RegularExpressions;

namespace CasPaxos.Client.Tests;

/// <summary>A difference between the transcripts of the last release and of today's build.</summary>
/// <param name="Step">A pattern for the steps in which it occurs.</param>
/// <param name="Text">A pattern for the text that is left out of both outputs.</param>
/// <param name="Reason">Why no program that follows the manual is affected.</param>
internal sealed record KnownDifference(string Step, string Text, string Reason)
{
    public static KnownDifference[] All { get; } =
    [
        new("^caspaxos status", "(?<=not serve: )Replica N at ",
            "The line of a replica that does not serve names it only once, as on a terminal."),
        new("^caspaxos (init|verify|status|cluster|forget)(?!.*--json)", @"(?i)\b(slot|replica)(?=s?\b)",
            "Sentences and headings say replica instead of slot, as on a terminal. Scripts have --json."),
        new("^caspaxos (?!.*--json)", @"(?<=back)\\+(?=slash)",
            "A backslash is printed once, so that a key or JSON stays the same. The upgrade notes name this."),
        new("^caspaxos (list|watch|log list|log show|sql.*--plain)(?!.*--json)", @"^.*tab\\there.*\n",
            "A key with a control character is quoted, so that commands take it. The upgrade notes name this."),
        new("^caspaxos (log list|sql)(?!.*--(json|plain))", " {2,}",
            "A column with a backslash is narrower, because that is printed once."),
        new("^dotnet", @"^instrument: CasPaxos caspaxos\.setbacks .*\n",
            "The upgrade notes name caspaxos.failed_attempts, which counts the same."),
    ];

    public string Excuse(string step, string output) => Regex.IsMatch(step, Step)
        ? Regex.Replace(output, Text, "", RegexOptions.Multiline | RegexOptions.CultureInvariant)
        : output;
}
