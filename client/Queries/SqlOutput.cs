using System.Globalization;
using System.Text.Json;

namespace CasPaxos.Client;

/// <summary>Prints the rows of a query as they come, so that a large result needs no more memory.</summary>
internal static class SqlOutput
{
    private const int CellLength = 200;
    private const int BufferBytes = 64 * 1024;

    public static void PrintPlain(Printer printer, string[] columns, IEnumerable<object?[]> rows)
    {
        foreach (var row in rows)
        {
            printer.Line(string.Join('\t', row.Select((value, column) =>
                value is string key && IsKey(columns[column]) ? PrintedKey.Write(key) : TextOf(value))));
        }
    }

    /// <summary>Each block of rows has its own widths. Only a terminal gets shortened cells.</summary>
    public static void PrintTable(Printer printer, string[] columns, IEnumerable<object?[]> rows)
    {
        var shortened = 0L;
        using var table = new SpooledTable(Array.ConvertAll(columns, ShellText.Escape), printer.Line);
        foreach (var row in rows)
        {
            table.Add([.. row.Select((value, column) =>
                CellOf(value is string key && IsKey(columns[column]) ? PrintedKey.Reveal(key) : value))]);
        }

        table.Flush();
        if (shortened > 0)
        {
            printer.Note(
                $"Values that are cut after {CellLength} characters: {shortened:N0}. --plain and --json print all.");
        }

        string CellOf(object? value)
        {
            var start = Console.IsOutputRedirected ? null : Shorten(value);
            shortened += start is null ? 0 : 1;
            return start is null ? TextOf(value) : $"{TextOf(start)}...";
        }
    }

    public static void PrintJson(Printer printer, string[] columns, IEnumerable<object?[]> rows)
    {
        using var json = printer.Stream();
        try
        {
            json.WriteStartObject();
            json.WriteStartArray("columns");
            Array.ForEach(columns, json.WriteStringValue);
            json.WriteEndArray();
            json.WriteStartArray("rows");
            foreach (var row in rows)
            {
                json.WriteStartArray();
                Array.ForEach(row, value => Write(json, value));
                json.WriteEndArray();
                if (json.BytesPending >= BufferBytes)
                {
                    json.Flush();
                }
            }

            json.WriteEndArray();
            json.WriteEndObject();
            json.Flush();
            printer.Line("");
        }
        finally
        {
            json.Reset(); // After a failure, the object of the error takes the place of what is not yet printed.
        }
    }

    /// <summary>Other commands take these columns back.</summary>
    private static bool IsKey(string column) => column is "key" or "grain_key";

    private static void Write(Utf8JsonWriter json, object? value)
    {
        switch (value)
        {
            case long number:
                json.WriteNumberValue(number);
                break;
            case double number when double.IsFinite(number):
                json.WriteNumberValue(number);
                break;
            case ExactNumber number:
                json.WriteRawValue(number.Digits);
                break;
            case null or string:
                json.WriteStringValue((string?)value);
                break;
            default:
                json.WriteStringValue(TextOf(value));
                break;
        }
    }

    /// <returns>Null if the value fits into a cell.</returns>
    private static object? Shorten(object? value) => value switch
    {
        string { Length: > CellLength } text => text[..(CellLength - (char.IsLowSurrogate(text[CellLength]) ? 1 : 0))],
        byte[] { Length: > CellLength / 2 } bytes => bytes[..(CellLength / 2)],
        _ => null,
    };

    private static string TextOf(object? value) => value switch
    {
        string text => ShellText.Escape(text),
        byte[] bytes => Convert.ToHexStringLower(bytes),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };
}
