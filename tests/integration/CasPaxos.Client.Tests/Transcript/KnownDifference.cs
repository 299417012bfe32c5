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
        new("^dotnet", @"^instrument: CasPaxos caspaxos\.setbacks .*\n",
            "The upgrade notes name caspaxos.failed_attempts, which counts the same."),
    ];

    public string Excuse(string step, string output) => Regex.IsMatch(step, Step)
        ? Regex.Replace(output, Text, "", RegexOptions.Multiline | RegexOptions.CultureInvariant)
        : output;
}
