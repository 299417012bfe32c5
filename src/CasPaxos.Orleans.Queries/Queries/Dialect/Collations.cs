using System.Globalization;
using Microsoft.Data.Sqlite;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Compares texts by the values that they stand for. SQLite calls these from native code, where an exception would end
/// the process. So a text that is no such value sorts last.
/// </summary>
internal static class Collations
{
    /// <summary>It replaces that of Entity Framework, which parses in the current culture, and throws.</summary>
    public const string Decimal = "EF_DECIMAL";
    public const string Instant = "CASPAXOS_INSTANT";
    public const string Duration = "CASPAXOS_DURATION";

    /// <summary>SQLite's own. It ignores trailing spaces, which hold the kind of a <see cref="DateTime"/>.</summary>
    public const string Time = "RTRIM";

    private const string Language = "CURRENT_CULTURE";

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static void AddTo(SqliteConnection connection)
    {
        connection.CreateCollation(Language, CompareInCulture);
        Add<decimal>(
            connection,
            Decimal,
            static text => decimal.TryParse(text, NumberStyles.Float, Invariant, out var value) ? value : null);
        Add<DateTimeOffset>(
            connection,
            Instant,
            static text =>
                DateTimeOffset.TryParse(text, Invariant, DateTimeStyles.AssumeUniversal, out var value) ? value : null);
        Add<TimeSpan>(
            connection, Duration, static text => TimeSpan.TryParse(text, Invariant, out var value) ? value : null);
    }

    private static int CompareInCulture(string left, string right) =>
        CultureInfo.CurrentCulture.CompareInfo.Compare(left, right);

    private static void Add<T>(SqliteConnection connection, string name, Func<string, T?> parse)
        where T : struct, IComparable<T> => connection.CreateCollation(name, (left, right) =>
        (parse(left), parse(right)) switch
        {
            ({ } one, { } other) => one.CompareTo(other),
            (null, null) => string.CompareOrdinal(left, right),
            (null, _) => 1,
            _ => -1,
        });
}
