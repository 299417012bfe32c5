using System.Globalization;
using System.Text;

namespace CasPaxos.Orleans.Admin;

/// <summary>Quotes and escapes text for shells and tables.</summary>
internal static class ShellText
{
    /// <summary>Quotes a text as one word for the user's shell. Git Bash sets MSYSTEM.</summary>
    public static string Quote(string word) =>
        OperatingSystem.IsWindows() && Environment.GetEnvironmentVariable("MSYSTEM") is null
            ? WindowsWords.Quote(word, WindowsWords.IsInPowerShell)
            : QuoteForPosix(word);

    private static string QuoteForPosix(string word) =>
        word.Length > 0 && word.All(letter => char.IsAsciiLetterOrDigit(letter) || "-_./:=,@%+".Contains(letter))
            ? word
            : "'" + word.Replace("'", "'\\''", StringComparison.Ordinal) + "'";

    /// <summary>Escapes control characters and backslashes, so that a key stays one field of one line.</summary>
    public static string Escape(string text)
    {
        if (!text.Any(letter => char.IsControl(letter) || letter == '\\'))
        {
            return text;
        }

        var escaped = new StringBuilder();
        foreach (var letter in text)
        {
            _ = letter switch
            {
                '\\' => escaped.Append(@"\\"),
                '\n' => escaped.Append(@"\n"),
                '\r' => escaped.Append(@"\r"),
                '\t' => escaped.Append(@"\t"),
                _ when char.IsControl(letter) => escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)letter:x4}"),
                _ => escaped.Append(letter),
            };
        }

        return escaped.ToString();
    }
}
