using System.Globalization;
using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// The form in which results have a key, and in which commands and the console take it back. A key with a control
/// character cannot be one field of a line, so it is quoted as bash does: $'a\tb'. A plain escape would name the key
/// with that backslash.
/// </summary>
internal static partial class PrintedKey
{
    public static string Write(string key) => key.Any(char.IsControl) || IsQuoted(key)
        ? Quote(key, at => char.IsControl(key[at]))
        : ShellText.Escape(key);

    /// <summary>For tables and pages. It also quotes a key that looks like another, as with a last blank.</summary>
    public static string Reveal(string key) =>
        Enumerable.Range(0, key.Length).Any(at => IsUnseen(key, at)) || IsQuoted(key)
            ? Quote(key, at => IsUnseen(key, at))
            : key;

    /// <summary>Returns the key that an argument names.</summary>
    public static string Read(string text) => IsQuoted(text) ? Regex.Unescape(text[2..^1]) : text;

    public static bool IsQuoted(string text) => text.Contains('\\') && Quoted().IsMatch(text);

    private static bool IsUnseen(string key, int at) => key[at] switch
    {
        ' ' => at == 0 || at == key.Length - 1 || key[at - 1] == ' ' || key[at + 1] == ' ',

        // The joiners shape emoji and Persian words, but no Latin ones.
        '\u200C' or '\u200D' => at == 0 || at == key.Length - 1 || char.IsAscii(key[at - 1]),
        var letter => char.IsWhiteSpace(letter)
            || char.GetUnicodeCategory(letter) is UnicodeCategory.Control or UnicodeCategory.Format,
    };

    private static string Quote(string key, Predicate<int> isEscaped) => "$'" + string.Concat(key.Select((letter, at) =>
        letter is '\\' or '\'' ? $"\\{letter}"
        : !isEscaped(at) ? $"{letter}"
        : char.IsControl(letter) ? ShellText.Escape($"{letter}")
        : $"\\u{(int)letter:x4}")) + "'";

    [GeneratedRegex(@"\A\$'(?:[^\\']|\\[\\'tnr]|\\u[0-9a-cef][0-9a-f]{3})*'\z")]
    private static partial Regex Quoted();
}
