using System.Globalization;
using System.Text;
using System.Text.Json;

namespace CasPaxos.Orleans.Admin;

/// <summary>Quotes and escapes text for shells and tables.</summary>
internal static class ShellText
{
    /// <summary>
    /// True if a program reads the output of this process. Hidden characters then stay as they are, because a key with
    /// an escape would be another key. Only the command line sets this.
    /// </summary>
    public static bool KeepsHidden { get; set; }

    /// <summary>Quotes a text as one word for the user's shell. Git Bash sets MSYSTEM.</summary>
    public static string Quote(string word) =>
        OperatingSystem.IsWindows() && Environment.GetEnvironmentVariable("MSYSTEM") is null
            ? WindowsWords.Quote(word, WindowsWords.IsInPowerShell)
            : QuoteForPosix(word);

    /// <summary>The shell makes control and hidden characters from their bytes, so the terminal gets none.</summary>
    private static string QuoteForPosix(string word) =>
        word.Length > 0 && word.All(letter => char.IsAsciiLetterOrDigit(letter) || "-_./:=,@%+".Contains(letter))
            ? word
            : "'" + string.Concat(word.EnumerateRunes().Select(static letter =>
                letter.Value == '\'' ? "'\\''"
                : IsCommand(letter) || (!KeepsHidden && IsHidden(letter))
                    ? $"'\"$(printf '{string.Concat(InOctal(letter))}')\"'"
                : letter.ToString())) + "'";

    private static IEnumerable<string> InOctal(Rune letter) =>
        Encoding.UTF8.GetBytes(letter.ToString()).Select(static one => $"\\{Convert.ToString(one, 8)}");

    /// <summary>
    /// True for a character that is invisible, or reorders or breaks a line, such as U+202E. The two joiners do not
    /// count, because ordinary emoji and Persian words have them.
    /// </summary>
    private static bool IsHidden(Rune letter) => letter.Value is not (0x200C or 0x200D)
        && Rune.GetUnicodeCategory(letter)
            is UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;

    /// <summary>True for a control character that does more than end a line or a column.</summary>
    private static bool IsCommand(Rune letter) => Rune.IsControl(letter) && letter.Value is not ('\n' or '\t');

    /// <summary>
    /// Makes a text one field of one line, by escaping control and hidden characters. Backslashes stay as they are. For
    /// a program, JSON gets blanks in place of its line breaks and tabs, so that it stays the same JSON.
    /// </summary>
    public static string Escape(string text)
    {
        if (KeepsHidden && text.AsSpan().ContainsAny('\n', '\r', '\t') && IsJson(text))
        {
            text = text.Replace('\n', ' ').Replace('\r', ' ').Replace('\t', ' ');
        }

        return Escape(text, static letter => Rune.IsControl(letter) || (!KeepsHidden && IsHidden(letter)));
    }

    /// <summary>Escapes what a terminal would obey or hide, in a text that keeps its lines and columns.</summary>
    public static string Reveal(string text) => string.Join("\r\n", text.Split("\r\n").Select(
        static part => Escape(part, static letter => IsCommand(letter) || IsHidden(letter))));

    private static string Escape(string text, Func<Rune, bool> isEscaped)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return text;
        }

        var escaped = new StringBuilder();
        Span<char> units = stackalloc char[2];
        foreach (var letter in text.EnumerateRunes())
        {
            var plain = units[..letter.EncodeToUtf16(units)];
            _ = isEscaped(letter) ? escaped.Append(CodeOf(letter)) : escaped.Append(plain);
        }

        return escaped.ToString();
    }

    /// <summary>A number with a line break is more likely a line of text.</summary>
    private static bool IsJson(string text)
    {
        if (text.AsSpan().TrimStart() is not ['{' or '[' or '"', ..])
        {
            return false;
        }

        var json = new Utf8JsonReader(Encoding.UTF8.GetBytes(text), new JsonReaderOptions { MaxDepth = int.MaxValue });
        try
        {
            return json.Read() && json.TrySkip() && !json.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static string CodeOf(Rune letter) => letter.Value switch
    {
        '\n' => @"\n",
        '\r' => @"\r",
        '\t' => @"\t",
        _ => string.Concat(letter.ToString().Select(static unit => $"\\u{(int)unit:x4}")),
    };
}
