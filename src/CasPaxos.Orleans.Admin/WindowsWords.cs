using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.Admin;

/// <summary>Quotes a text as one word for the shells of Windows. cmd takes single quotes for a part of it.</summary>
internal static partial class WindowsWords
{
    /// <summary>The variable PSModulePath is set for all programs, but only cmd sets PROMPT.</summary>
    public static bool IsInPowerShell => Environment.GetEnvironmentVariable("PSModulePath") is not null
        && Environment.GetEnvironmentVariable("PROMPT") is null;

    /// <summary>Prefers a form that both shells read, because the shell is only a guess.</summary>
    public static string Quote(string word, bool forPowerShell) =>
        Plain().IsMatch(word) ? word
        : forPowerShell && Expanded().IsMatch(word) ? $"'{SingleQuote().Replace(word, "$0$0")}'"
        : forPowerShell ? $"\"{word}\""
        : $"\"{ForCmd(word)}\"";

    /// <summary>A doubled quote keeps cmd within the quotes. It expands %NAME% even there.</summary>
    private static string ForCmd(string word)
    {
        string[] parts = word.AsSpan().Count('%') > 1 ? word.Split('%') : [word];
        return string.Join(
            "\"^%\"",
            parts.Select(static part =>
                BeforeQuote().Replace(part, "$0$0").Replace("\"", "\"\"", StringComparison.Ordinal)));
    }

    [GeneratedRegex(@"\A[A-Za-z0-9_./:=+\\-]+\z")]
    private static partial Regex Plain();

    [GeneratedRegex("[$`\"\u201C-\u201E]")]
    private static partial Regex Expanded();

    [GeneratedRegex("['\u2018-\u201B]")]
    private static partial Regex SingleQuote();

    [GeneratedRegex(@"\\+(?=""|\z)")]
    private static partial Regex BeforeQuote();
}
