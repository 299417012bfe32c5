using System.Data.Common;
using System.Text.RegularExpressions;
using CasPaxos.AdoNet;
using CasPaxos.Postgres;
using CasPaxos.Registers.Databases;

namespace CasPaxos.Client;

/// <summary>Reads and masks connection strings.</summary>
internal static partial class ConnectionText
{
    /// <summary>Separates the connection strings in an environment variable.</summary>
    public const char Separator = '|';

    /// <summary>
    /// Returns the method that masks the value of an option, with one result for each slot in it. Null if the option
    /// has no secret.
    /// </summary>
    public static Func<string, IEnumerable<string>>? MaskOf(string option) => option switch
    {
        "--tls-password" => static _ => [Redaction.Mask],
        "--direct" or "--clustering-database" => static text => SplitIfAllAreSlots(text).Select(Mask),
        "--clustering-connection" or "--from" => static text => [Mask(text)],
        _ => null,
    };

    /// <summary>True also for an address without its scheme, so that the error says how to write one.</summary>
    public static bool IsMeantAsAddress(string text) =>
        NodeAccess.IsAddress(text) || (text.Contains(':') && !text.Contains('=') && !text.Contains("://"));

    /// <summary>A connection string without its passwords. A malformed one is masked completely.</summary>
    public static string Mask(string connectionString)
    {
        if (NodeAccess.IsAddress(connectionString))
        {
            return connectionString; // An address with a secret in it is never accepted.
        }

        try
        {
            var (invariant, remainder) = ConnectionInvariant.Split(connectionString);
            if (invariant is not null)
            {
                return MaskUnknown(connectionString);
            }

            var settings = Connections.Read(remainder);
            settings.Password = settings.Password is null ? null : Redaction.Mask;
            settings.SslPassword = settings.SslPassword is null ? null : Redaction.Mask;
            return settings.ConnectionString;
        }
        catch (Exception failure) when (ConnectionKeywords.IsUnreadable(failure))
        {
            return Redaction.Mask;
        }
    }

    /// <summary>
    /// Splits the connection strings in an environment variable at each <see cref="Separator"/>. A quoted value may
    /// contain this character, as in <c>Password='a|b'</c>.
    /// </summary>
    public static string[] Split(string text)
    {
        var parts = new List<string>();
        var (begin, quote, valueBegins) = (0, '\0', false);
        for (var i = 0; i < text.Length; i++)
        {
            var letter = text[i];
            if (quote != '\0')
            {
                quote = letter == quote ? '\0' : quote; // A doubled quote ends the value and begins it again.
                valueBegins = letter is '"' or '\'' && quote == '\0';
            }
            else if (letter == Separator)
            {
                parts.Add(text[begin..i]);
                (begin, valueBegins) = (i + 1, false);
            }
            else if (valueBegins && letter is '"' or '\'')
            {
                quote = letter;
            }
            else
            {
                valueBegins = letter == '=' || (valueBegins && char.IsWhiteSpace(letter));
            }
        }

        parts.Add(text[begin..]);
        return [.. parts.Select(part => part.Trim()).Where(part => part.Length > 0)];
    }

    /// <summary>
    /// Splits the value of an option. There, a password may contain the <see cref="Separator"/> without quotes. So the
    /// value stays whole unless each part is an address or names a host.
    /// </summary>
    public static string[] SplitIfAllAreSlots(string text) =>
        Split(text) is { Length: > 1 } parts
        && Array.TrueForAll(
            parts, static part => NodeAccess.IsAddress(part) || PostgresUri.Is(part) || HostKey().IsMatch(part))
            ? parts
            : [text];

    /// <summary>Other drivers have many keywords for secrets, so only those stay that are known to be none.</summary>
    private static string MaskUnknown(string connectionString)
    {
        var settings = new DbConnectionStringBuilder { ConnectionString = ConnectionForms.ForDriver(connectionString) };
        foreach (var keyword in settings.Keys.Cast<string>().Where(static one => !PublicKey().IsMatch(one)).ToList())
        {
            settings[keyword] = Redaction.Mask;
        }

        return settings.ConnectionString;
    }

    [GeneratedRegex(@"(^|;)\s*(Host|Server|Data Source)\s*=", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex HostKey();

    [GeneratedRegex("^(invariant|server|host|data source|port|database|initial catalog|user ?(id|name)?|uid)$")]
    private static partial Regex PublicKey();
}
