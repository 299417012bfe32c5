using System.Data.Common;
using CasPaxos.Registers.Databases;

namespace CasPaxos.AdoNet;

/// <summary>
/// The keyword <c>Invariant</c> in a connection string. It names the driver, so one text describes a database wherever
/// settings and commands take one. No driver knows the keyword, so it is removed. Without it, the driver is Npgsql.
/// </summary>
internal static class ConnectionInvariant
{
    private const string Keyword = "Invariant";

    /// <summary>Returns the invariant, or null for PostgreSQL, and the text for the driver.</summary>
    public static (string? Invariant, string Remainder) Split(string text)
    {
        var (invariant, rest) = Read(text);
        return (IsPostgres(invariant) ? null : invariant, rest);
    }

    /// <summary>Puts the invariant of a separate setting into the text.</summary>
    /// <exception cref="ArgumentException">The text has another one.</exception>
    public static string Join(string? invariant, string text)
    {
        if (string.IsNullOrWhiteSpace(invariant) || (IsPostgres(invariant) && PostgresUri.Is(text)))
        {
            return text;
        }

        if (Read(text).Invariant is { } own)
        {
            return own.Equals(invariant.Trim(), StringComparison.OrdinalIgnoreCase)
                ? text
                : throw new ArgumentException(
                    $"The connection string has {Keyword}={Redaction.OfName(own)}, but the setting is " +
                    $"'{Redaction.OfName(invariant)}'. Keep one.");
        }

        return $"{new DbConnectionStringBuilder { [Keyword] = invariant.Trim() }.ConnectionString};{text}";
    }

    public static bool IsPostgres(string? invariant) =>
        AdoNetDriver.Postgres.Equals(invariant?.Trim(), StringComparison.OrdinalIgnoreCase);

    private static (string? Invariant, string Remainder) Read(string text)
    {
        if (!text.Contains(Keyword, StringComparison.OrdinalIgnoreCase))
        {
            return (null, text);
        }

        try
        {
            var settings = new DbConnectionStringBuilder { ConnectionString = text };
            if (!settings.TryGetValue(Keyword, out var invariant) || !settings.Remove(Keyword))
            {
                return (null, text);
            }

            // The keyword usually comes first. The rest then stays as it was typed, for messages about it.
            var rest = text[(text.IndexOf(';', StringComparison.Ordinal) + 1)..];
            var isFirst = text.TrimStart().StartsWith(Keyword, StringComparison.OrdinalIgnoreCase)
                && !rest.Contains(Keyword, StringComparison.OrdinalIgnoreCase);
            return (((string)invariant).Trim(), isFirst ? rest : settings.ConnectionString);
        }
        catch (ArgumentException)
        {
            return (null, text); // Npgsql cannot read it either, and the message for that quotes no password.
        }
    }
}
