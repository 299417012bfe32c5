using System.Text.RegularExpressions;

namespace CasPaxos.Client;

/// <summary>
/// The form in which results have a key, and in which commands take it back. A key with a control character cannot be
/// one field of a line, so it is quoted as bash does: $'a\tb'. A plain escape would name the key with that backslash.
/// </summary>
internal static partial class PrintedKey
{
    public static string Write(string key)
    {
        if (!key.Any(char.IsControl) && !IsQuoted(key))
        {
            return ShellText.Escape(key);
        }

        var letters = key.Select(static letter =>
            letter is '\\' or '\'' ? $"\\{letter}"
            : char.IsControl(letter) ? ShellText.Escape($"{letter}")
            : $"{letter}");
        return $"$'{string.Concat(letters)}'";
    }

    /// <summary>Returns the key that an argument names.</summary>
    public static string Read(string text) => IsQuoted(text) ? Regex.Unescape(text[2..^1]) : text;

    private static bool IsQuoted(string text) => text.Contains('\\') && Quoted().IsMatch(text);

    [GeneratedRegex(@"\A\$'(?:[^\\']|\\[\\'tnr]|\\u00[0-9a-f]{2})*'\z")]
    private static partial Regex Quoted();
}
