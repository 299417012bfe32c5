using System.Data.Common;
using System.Text.RegularExpressions;

namespace CasPaxos.Registers.Databases;

/// <summary>Reads the <c>postgresql://</c> URIs of libpq, which hosting providers hand out and Npgsql lacks.</summary>
internal static partial class PostgresUri
{
    private const string Malformed =
        "it is not a URI of the form postgresql://user:password@host:5432/database?sslmode=require. In a user name " +
        "or a password, write @ as %40, / as %2F, ? as %3F and & as %26";

    /// <summary>Npgsql's keywords for those parameters of libpq that differ by more than underscores.</summary>
    private static readonly Dictionary<string, string> Keywords = new(StringComparer.OrdinalIgnoreCase)
    {
        ["connect_timeout"] = "Timeout",
        ["dbname"] = "Database",
        ["gssencmode"] = "GSS Encryption Mode",
        ["sslcert"] = "SSL Certificate",
        ["sslrootcert"] = "Root Certificate",
        ["target_session_attrs"] = "Target Session Attributes",
        ["user"] = "Username",
    };

    public static bool Is(string text) => Scheme().IsMatch(TypedText.Plain(text));

    /// <summary>Returns the same settings as keywords with semicolons.</summary>
    /// <exception cref="FormatException">The message is a clause, and quotes nothing.</exception>
    public static string ToKeywords(string text)
    {
        var uri = Form().Match(TypedText.Plain(text)) is { Success: true } parts
            ? parts
            : throw new FormatException(Malformed);
        var settings = new DbConnectionStringBuilder();
        foreach (var part in new[] { "Host", "Port", "Database", "Username" })
        {
            Set(settings, part, uri.Groups[part].Value);
        }

        foreach (var (name, value) in uri.Groups["name"].Captures.Zip(uri.Groups["value"].Captures))
        {
            Set(settings, Keywords.GetValueOrDefault(name.Value, name.Value.Replace('_', ' ')), value.Value);
        }

        TranslateTls(settings);

        // It comes last, because a message names no unknown keyword that follows a password.
        if (!settings.ContainsKey("Password"))
        {
            Set(settings, "Password", uri.Groups["Password"].Value);
        }

        return settings.ConnectionString;
    }

    private static void Set(DbConnectionStringBuilder settings, string keyword, string escaped)
    {
        if (escaped.Length > 0)
        {
            var value = Uri.UnescapeDataString(escaped);
            settings[keyword] = value.Contains('\0', StringComparison.Ordinal)
                ? throw new FormatException(Malformed)
                : value;
        }
    }

    /// <summary>Makes Npgsql check a server's certificate wherever libpq would.</summary>
    private static void TranslateTls(DbConnectionStringBuilder settings)
    {
        var mode = TextOf("sslmode");
        if (TextOf("ssl") is "true" && settings.Remove("ssl"))
        {
            mode ??= "require";
        }

        if (TextOf("Root Certificate") is "system" && settings.Remove("Root Certificate"))
        {
            mode = "verify-full";
        }
        else if (settings.ContainsKey("Root Certificate") && mode is "require")
        {
            mode = "verify-ca";
        }

        settings["sslmode"] = mode?.Replace("-", "", StringComparison.Ordinal);

        string? TextOf(string keyword) => settings.TryGetValue(keyword, out var value) ? (string)value : null;
    }

    [GeneratedRegex(@"\Apostgres(ql)?://", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Scheme();

    // No @ may follow the host. Otherwise a password with a slash would be read, and shown, as a host and a database.
    [GeneratedRegex(
        """
        \A\w+:// ((?<Username>[^:/?]*) (:(?<Password>[^/?]*))? @)?
        (\[(?<Host>[^\]/?@]*)\] | (?<Host>[^:/?@;=\s]*)) (:(?<Port>[0-9]*))? (/(?<Database>[^?@;=\s]*))?
        (\? ((?<name>[A-Za-z][A-Za-z_]*) = (?<value>[^&@]*) (&|\z))*)? \z
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Form();
}
