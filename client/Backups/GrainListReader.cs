using System.Text.Json;
using System.Text.RegularExpressions;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;
using Microsoft.VisualBasic.FileIO;

namespace CasPaxos.Client;

/// <summary>Reads grains from lines, from CSV, or from what <c>caspaxos sql</c> prints in any of its forms.</summary>
/// <param name="source">Names the file in messages.</param>
/// <param name="notation">That of the options.</param>
/// <param name="type">The type of all grains; null if the list has their types.</param>
/// <param name="service">That of the options; null for none.</param>
internal sealed partial class GrainListReader(string source, GrainNotation notation, string? type, string? service)
{
    /// <summary>At least so many blanks stand between the columns of a table.</summary>
    private const string Gap = "  ";

    private const string Remedy = "Pipe in 'caspaxos sql \"select grain_type, grain_key from …\" --json'.";

    private static readonly string[] Delimiters = ["\t", ",", ";", Gap];
    private static readonly string[] ServiceColumns = ["service", "serviceid"];
    private static readonly string[] TypeColumns = ["graintype", "type"];

    /// <summary>These have keys as Orleans writes them. The second is <c>grain_type || '/' || grain_key</c>.</summary>
    private static readonly string[] ExactColumns = ["grainkey", "graintypegrainkey"];

    private static readonly string[] NameColumns = [.. ExactColumns, "grain", "grains", "grainid", "key", "id"];

    /// <summary>The service of the options or of the list; null if neither names one.</summary>
    public string? Service { get; private set; } = service;

    /// <exception cref="AdminException">The list is empty, or a line names no grain.</exception>
    public GrainList Read(string text) =>
        new(text.AsSpan().TrimStart() is ['{', ..] ? ReadJson(text) : ReadLines(text));

    private static string[] NamesOf(string[] header) =>
        Array.ConvertAll(header, static cell => string.Concat(cell.Where(char.IsLetterOrDigit)).ToLowerInvariant());

    private static bool IsHeader(string[] cells) => NamesOf(cells).Intersect([.. TypeColumns, .. NameColumns]).Any();

    private static int WidthOf(string[] cells) =>
        Array.FindLastIndex(cells, static cell => !string.IsNullOrWhiteSpace(cell)) + 1;

    private static AdminException Wrong(string place, string problem) =>
        AdminException.Invalid($"Nothing was changed. {place} {problem}");

    private static string[] Split(string line, string delimiter, string place)
    {
        if (delimiter == Gap)
        {
            return Gaps().Split(line.Trim());
        }

        using var csv = new TextFieldParser(new StringReader(line));
        csv.SetDelimiters(delimiter);
        csv.TrimWhiteSpace = false;
        try
        {
            return csv.ReadFields() ?? [];
        }
        catch (MalformedLineException)
        {
            throw Wrong(place, "has a quote that does not enclose a whole column. Correct it.");
        }
    }

    private IEnumerable<GrainEntry> ReadJson(string text)
    {
        try
        {
            var result = Documents.Read<SqlResult>(System.Text.Encoding.UTF8.GetBytes(text));
            var rows = result.Rows.Select((cells, index) =>
                new Row([.. cells.Select(static cell => $"{cell}")], $"Row {index + 1} of {source}"));
            return ReadRows(new(result.Columns, $"The header of {source}"), rows, static cell => [cell]);
        }
        catch (JsonException)
        {
            throw Wrong($"The JSON in {source}", $"is not the whole result of a query. {Remedy}");
        }
    }

    private IEnumerable<GrainEntry> ReadLines(string text)
    {
        var lines = LineEnds().Split(text)
            .Select((line, index) => (Text: line.TrimStart('\uFEFF'), Place: $"Line {index + 1} of {source}"))
            .Where(static line => !Blank().IsMatch(line.Text)).ToList();
        if (lines is not [var (first, place), ..])
        {
            return [];
        }

        var delimiter = Delimiters.FirstOrDefault(first.Trim().Contains, "\t");
        var hasHeader = IsHeader(first.Split(delimiter));

        // Without a header, such a character after the type is a part of the key.
        var beforeKey = type is null ? first.Trim().Split('/')[0] : "";
        if (!hasHeader && !beforeKey.Contains(delimiter, StringComparison.Ordinal))
        {
            delimiter = "\t";
        }

        var cells = Split(first, delimiter, place);
        var header = hasHeader ? cells : WidthOf(cells) > 1 && type is null ? ["type", "key"] : ["grain"];
        var rows = lines.Where(line => !hasHeader || line.Text != first)
            .Select(line => new Row(Split(line.Text, delimiter, line.Place), line.Place));

        var grains = ReadRows(new(header, place), rows, Spell);
        if (!hasHeader || type is null || WidthOf(cells) > 1 || ExactColumns.Contains(NamesOf(cells)[0]))
        {
            return grains;
        }

        // A word such as "id" can also be the first key.
        var doubtful = ReadRows(new(["key"], place), [new(cells, place)], Spell);
        return doubtful.Select(static one => one with { IsHeader = true }).Concat(grains);

        // Blanks around a name are mostly an accident. If both grains exist, the undo refuses to guess.
        static string[] Spell(string cell) => PrintedKey.IsQuoted(cell.Trim())
            ? [PrintedKey.Read(cell.Trim())]
            : [.. new[] { cell.Trim(), cell }.Distinct()];
    }

    /// <param name="header">The names of the columns.</param>
    /// <param name="rows">The rows.</param>
    /// <param name="spell">Returns what a cell may stand for.</param>
    private IEnumerable<GrainEntry> ReadRows(Row header, IEnumerable<Row> rows, Func<string, string[]> spell)
    {
        var names = NamesOf(header.Cells);
        var (nameAt, typeAt, serviceAt) = (Find(NameColumns), Find(TypeColumns), Find(ServiceColumns));
        if (nameAt < 0 || (typeAt >= 0 && type is not null))
        {
            throw Wrong(header.Place, nameAt < 0
                ? $"has no column grain_key, key or grain. {Remedy}"
                : "has a column with the types. Leave out --grain-type.");
        }

        var isExact = ExactColumns.Contains(names[nameAt]);
        var written = isExact && notation == GrainNotation.Any ? GrainNotation.Exact : notation;
        var width = WidthOf(header.Cells);
        foreach (var (cells, place) in rows)
        {
            if (cells.Length < width || WidthOf(cells) > width)
            {
                throw Wrong(place, $"has {cells.Length} columns instead of {width}. Correct it. {Remedy}");
            }

            var keys = spell(cells[nameAt]);
            if (!isExact && keys[0].StartsWith(ReservedKeys.Grains, StringComparison.Ordinal)
                && GrainStateKey.TryParse(keys[0], out var state))
            {
                RequireService(state.Service, place);
                var grain = new SelectedGrain(state.Service, state.Grain.Type, state.Grain.Key);
                yield return new(GrainSelector.Of(state.Grain), grain.Escaped, place);
                continue;
            }

            RequireService(serviceAt < 0 ? null : cells[serviceAt].Trim(), place);
            var ownType = typeAt < 0 ? type : cells[typeAt].Trim();
            var text = ownType is null ? keys[^1] : $"{ownType}/{keys[^1]}";
            var selector = GrainSelector.TryRead(
                ownType is null ? keys.SelectMany(GrainSelector.Split) : keys.Select(key => (ownType, key)), written);
            yield return selector is not null ? new(selector, text, place) : throw Wrong(
                place,
                $"has '{ShellText.Escape(text)}', but a grain is a type and a key, such as ledger/1. For a list of " +
                "keys alone, add --grain-type.");
        }

        int Find(string[] wanted) =>
            wanted.Select(name => names.IndexOf(name)).FirstOrDefault(static at => at >= 0, -1);
    }

    private void RequireService(string? named, string place)
    {
        Service ??= named;
        if (named is not null && named != Service)
        {
            throw Wrong(place, ShellText.Escape(
                $"is of the service '{named}', and not of '{Service}'. Undo each service by itself."));
        }
    }

    [GeneratedRegex(" {2,}")]
    private static partial Regex Gaps();

    [GeneratedRegex(@"\r\n|\r|\n")]
    private static partial Regex LineEnds();

    /// <summary>A spreadsheet saves an empty row with its delimiters.</summary>
    [GeneratedRegex("""\A[\s,;"]*\z""")]
    private static partial Regex Blank();

    private sealed record Row(string[] Cells, string Place);

    private sealed record SqlResult(string[] Columns, JsonElement[][] Rows);
}
