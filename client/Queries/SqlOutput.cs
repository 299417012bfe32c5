using System.Globalization;
using System.Text.Json;

namespace CasPaxos.Client;

/// <summary>Prints the rows of a query as they come, so that a large result needs no more memory.</summary>
internal static class SqlOutput
{
    private const int TableRows = 1000;
    private const int BufferBytes = 64 * 1024;

    public static void PrintPlain(Printer printer, IEnumerable<object?[]> rows)
    {
        foreach (var row in rows)
        {
            printer.Line(string.Join('\t', row.Select(TextOf)));
        }
    }

    /// <summary>Each block of rows has its own widths.</summary>
    public static void PrintTable(Printer printer, string[] columns, IEnumerable<object?[]> rows)
    {
        foreach (var (index, block) in rows.Chunk(TableRows).DefaultIfEmpty([]).Index())
        {
            var table = new TextTable(Array.ConvertAll(columns, ShellText.Escape));
            Array.ForEach(block, row => table.Add(Array.ConvertAll(row, TextOf)));
            foreach (var line in table.Lines().Skip(index == 0 ? 0 : 1))
            {
                printer.Line(line);
            }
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
            case null or string:
                json.WriteStringValue((string?)value);
                break;
            default:
                json.WriteStringValue(TextOf(value));
                break;
        }
    }

    private static string TextOf(object? value) => value switch
    {
        string text => ShellText.Escape(text),
        byte[] bytes => Convert.ToHexStringLower(bytes),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };
}
