using System.Text.RegularExpressions;
using CasPaxos.Registers;

namespace CasPaxos;

/// <summary>Removes passwords from the messages of commands and from those about settings.</summary>
internal static partial class Redaction
{
    /// <summary>The text that replaces a secret.</summary>
    public const string Mask = "***";

    /// <summary>Masks the passwords of connection strings in a message, and shortens overlong quotations.</summary>
    /// <remarks>In this order, because a cut could separate a password from its keyword.</remarks>
    public static string Apply(string text) =>
        MessageText.Shorten(Secrets().Replace(Logins().Replace(text, "$1" + Mask), "$1" + Mask));

    /// <summary>
    /// Returns a name or an address for a message. If it may be a misplaced connection string, it is masked as a whole,
    /// because the end of a password without quotes cannot be told.
    /// </summary>
    public static string? OfName(string? text) => text.AsSpan().ContainsAny('=', '@') ? Mask : text;

    // A quoted value may contain semicolons. An unquoted one ends at the first semicolon, and nowhere earlier, because
    // a password may contain any other character. Masking the rest of a line is better than showing a part of a secret.
    [GeneratedRegex(
        """((?:password|pwd|psw)\s*=\s*)("(?:[^"]|"")*("|$)|'(?:[^']|'')*('|$))?[^;\r\n]*""",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Secrets();

    // The password in the URI of a database. It may contain an @ that nobody has escaped.
    [GeneratedRegex(
        @"((?:postgres|postgresql|mysql|mariadb|mssql|sqlserver)://[^\s:]{0,256}:)\S{0,4096}(?=@)",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Logins();
}
