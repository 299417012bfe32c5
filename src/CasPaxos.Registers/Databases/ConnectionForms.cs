using System.Data.Common;
using System.Text.RegularExpressions;

namespace CasPaxos.Registers.Databases;

/// <summary>
/// Checks a user's connection string before a driver gets it. A driver takes all up to the next semicolon as one value.
/// Where a semicolon is missing, a password so becomes a part of a host, a user or a database, which errors quote.
/// </summary>
internal static partial class ConnectionForms
{
    private const string Example = "as in Host=db0;Database=shop;Username=shop";

    /// <summary>True for a text that is meant as a connection string, and not as an address or a path.</summary>
    public static bool IsMeant(string text) => text.Contains('=', StringComparison.Ordinal) || PostgresUri.Is(text);

    /// <summary>Returns the text for the driver.</summary>
    /// <exception cref="FormatException">The message is a clause, and shows no part of a password.</exception>
    public static string ForDriver(string text)
    {
        text = PostgresUri.Is(text) ? PostgresUri.ToKeywords(text) : text;
        if (OtherUri().IsMatch(text))
        {
            throw new FormatException(
                "a URI must begin with postgresql://. Otherwise write keyword=value with semicolons between, " +
                Example);
        }

        var pairs = Parse(text);
        foreach (var keyword in pairs.Keys.Cast<string>().Where(static keyword => !SecretKeyword().IsMatch(keyword)))
        {
            var value = (string)pairs[keyword];
            if (Login().IsMatch(value) || (HostKeyword().IsMatch(keyword) && NoHost().IsMatch(value)))
            {
                throw new FormatException(
                    "one of its values contains further settings or a login. Put semicolons between the settings, " +
                    $"and not spaces or only line breaks, {Example}. A URI needs no keyword before it");
            }
        }

        return text;
    }

    private static DbConnectionStringBuilder Parse(string text)
    {
        try
        {
            return new() { ConnectionString = text };
        }
        catch (ArgumentException)
        {
            throw new FormatException(
                "it is not a list of keyword=value with semicolons between. A value with a semicolon needs quotes");
        }
    }

    /// <summary>A URI in the place of the first keyword.</summary>
    [GeneratedRegex(@"\A[^=]*://")]
    private static partial Regex OtherUri();

    [GeneratedRegex("pass|pwd|psw")]
    private static partial Regex SecretKeyword();

    [GeneratedRegex(@"\A(host|server|data ?source|(network )?addr(ess)?)\z")]
    private static partial Regex HostKeyword();

    /// <summary>
    /// A password with its keyword, also a misspelt one, or in a URI. PostgreSQL's <c>Options</c> may set a variable
    /// with such a name.
    /// </summary>
    [GeneratedRegex(
        @"(pas+w[a-z]{0,3}|pwd|psw|\bpass)(?<!(-c\s*|--)[\w.]{0,128})\s*=|\spassword\s*:|://[^:]{0,256}:.{0,4096}@",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Login();

    /// <summary>A host that begins with / or @ is a socket, whose path may contain more than a name may.</summary>
    [GeneratedRegex(@"\A[^/@].*[=@]|\s\w+\s*=", RegexOptions.Singleline)]
    private static partial Regex NoHost();
}
