using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Sqlite.Storage;
using SQLitePCL;

namespace CasPaxos.Client;

/// <summary>A number of a state that has more digits than a double.</summary>
internal sealed record ExactNumber(string Digits)
{
    public override string ToString() => Digits;
}

/// <summary>
/// SQLite turns each number with a fraction that it takes from JSON into a double. A text in its place would compare
/// and sort wrongly. So a query keeps its doubles, and each selected path gets a hidden column with its exact digits.
/// </summary>
internal static partial class SelectedDigits
{
    private const string Function = "caspaxos_digits";
    private const string Name = """(?:\w+|"[^"]*"|\[[^\]]*\])""";
    private const string Column = $@"{Name}(?: \. {Name})?";
    private const string Step = @"(?:(?:'[^']*')+|\d+)";

    /// <summary>Returns a statement with a second column for each, after all others; null if it needs none.</summary>
    /// <param name="connection">The database.</param>
    /// <param name="query">A valid query.</param>
    /// <param name="columns">The number of its columns.</param>
    public static sqlite3_stmt? TryPrepare(Connection connection, string query, int columns)
    {
        var text = new StringBuilder(query);
        var hasPaths = false;
        foreach (var (items, end) in ListSelects(query).AsEnumerable().Reverse())
        {
            // A star stands for an unknown number of columns, so the items behind the last one count from the end.
            var first = items.FindIndex(static item => item.EndsWith('*'));
            var last = items.FindLastIndex(static item => item.EndsWith('*'));
            var hidden = Enumerable.Range(0, columns).Select(column =>
                first < 0 || column < first ? items.ElementAtOrDefault(column)
                : column - columns + items.Count is var index && index > last ? items[index]
                : null).Select(DigitsOf).ToList();
            hasPaths |= hidden.Exists(static one => one is not null);
            text.Insert(end, $", {string.Join(", ", hidden.Select(static one => one ?? "NULL"))} ");
        }

        if (!hasPaths)
        {
            return null;
        }

        connection.Check(raw.sqlite3_create_function(connection.Handle, Function, 1, null, Answer));
        if (raw.sqlite3_prepare_v2(connection.Handle, $"{text}", out var statement) == raw.SQLITE_OK)
        {
            return statement;
        }

        statement.Dispose(); // A part of a compound is no SELECT, or the columns are too many.
        return null;
    }

    private static void Answer(sqlite3_context context, object? state, sqlite3_value[] values)
    {
        if (FindLost(raw.sqlite3_value_text(values[0]).utf8_to_string()) is { } digits)
        {
            raw.sqlite3_result_text(context, digits);
        }
    }

    /// <summary>Returns the digits of a JSON number that a double would change; otherwise null.</summary>
    private static string? FindLost(string? json)
    {
        const NumberStyles Style = NumberStyles.Float;
        var culture = CultureInfo.InvariantCulture;
        if (!double.TryParse(json, Style, culture, out var near))
        {
            return null;
        }

        if (!decimal.TryParse(json, Style, culture, out var exact))
        {
            return json.TrimStart('-').All(char.IsAsciiDigit) ? json : null;
        }

        return decimal.TryParse(near.ToString(culture), Style, culture, out var shown) && shown == exact
            ? null
            : exact.ToString(culture);
    }

    private static string? DigitsOf(string? item) => Path().Match(item ?? "") is { Success: true } path
        ? $"{Function}({path.Groups["json"]} -> {path.Groups["step"]})"
        : null;

    /// <summary>Returns the columns of each outermost SELECT, with a space between tokens, and their end.</summary>
    private static List<(List<string> Items, int End)> ListSelects(string query)
    {
        List<(List<string> Items, int End)> selects = [];
        List<string>? items = null;
        var depth = 0;
        var end = 0;
        foreach (var token in Token().Matches(query).Where(static one => !one.Groups["comment"].Success))
        {
            var word = depth == 0 ? token.Value.ToUpperInvariant() : "";
            depth += token.Value switch { "(" => 1, ")" => -1, _ => 0 };
            if (word is "SELECT")
            {
                items = [""];
            }
            else if (word is "FROM" or "WHERE" or "GROUP" or "ORDER" or "LIMIT" or "UNION" or "EXCEPT" or "INTERSECT"
                or ";" && items is not null && !items[^1].EndsWith(" distinct", StringComparison.OrdinalIgnoreCase))
            {
                selects.Add((items, end));
                items = null;
            }
            else if (word is ",")
            {
                items?.Add("");
            }
            else if (items is not null && !(items is [""] && word is "DISTINCT" or "ALL"))
            {
                items[^1] += items[^1] is "" ? token.Value : $" {token.Value}";
            }

            end = token.Index + token.Length;
        }

        return items is null ? selects : [.. selects, (items, end)];
    }

    [GeneratedRegex(
        """(?<comment>--[^\n]*|/\*.*?(?:\*/|$))|(?:'[^']*')+|(?:"[^"]*")+|`[^`]*`|\[[^\]]*\]|\w+|->>?|\S""",
        RegexOptions.Singleline)]
    private static partial Regex Token();

    /// <summary>Only a missing member makes a coalesce differ from its path, and that has no digits.</summary>
    [GeneratedRegex(
        $@"^(?<or>(?:coalesce|ifnull) \( )?(?:(?<json>{Column}(?: ->>? {Step})*) ->> (?<step>{Step})" +
        $@"|json_extract \( (?<json>{Column}) , (?<step>{Step}) \))(?(or) , [^()]* \))" +
        $@"(?: (?:as )?(?:{Name}|'[^']*'))?$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Path();
}
