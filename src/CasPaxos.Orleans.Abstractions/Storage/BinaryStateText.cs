using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Shows a binary state as JSON. It needs none of the application's types, and creates no objects of them.
/// </summary>
/// <remarks>
/// The names come from the record's shape. That is UTF-8, with one line for the state's type, and one for each type
/// that the payload names. A line is a list of types with spaces between them, which refer to each other by their
/// index. The first is the line's own. A type is a name of .NET such as <c>Int32</c>, <c>[ITEM</c>, <c>{KEY,VALUE</c>,
/// or
/// <c>=</c> and its groups of members. Groups have <c>;</c> between them, and are lists like <c>ID:NAME:TYPE,…</c>.
/// </remarks>
internal sealed class BinaryStateText(string[][] shape, Utf8JsonWriter json)
{
    /// <summary>References to a long text could otherwise multiply the size.</summary>
    private const int BytesMax = 256 * 1024 * 1024;

    /// <summary>Returns null if the payload or the shape is damaged.</summary>
    public static ReadOnlyMemory<byte>? TryRender(ReadOnlyMemory<byte> shape, ReadOnlyMemory<byte> payload)
    {
        var output = new ArrayBufferWriter<byte>();
        try
        {
            using var json =
                new Utf8JsonWriter(output, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
            var lines =
                Array.ConvertAll(Encoding.UTF8.GetString(shape.Span).Split('\n'), static line => line.Split(' '));
            new BinaryStateText(lines, json).Write(WireField.Parse(payload), lines[0], lines[0][0]);
        }
        catch (Exception wrong) when (wrong is FormatException or ArgumentException or OverflowException)
        {
            return null;
        }

        return output.WrittenMemory;
    }

    private static string Find(string[] types, string? index) =>
        index is null ? "" : types.ElementAtOrDefault(int.Parse(index, CultureInfo.InvariantCulture)) ?? "";

    private static object? ValueOf(WireField field, string type) => (field.Kind, type) switch
    {
        (WireKind.Reference, _) => null,
        (WireKind.Bytes, nameof(Guid)) => new Guid(field.Bytes.Span),
        (WireKind.Bytes, nameof(Decimal)) =>
            MemoryMarshal.Cast<byte, int>(field.Bytes.Span) is [var a, var b, var c, var d]
            ? new decimal([c, d, b, a])
            : throw new FormatException(),
        (WireKind.Bytes, _) => type is not "Byte[]" && Utf8.IsValid(field.Bytes.Span)
            ? Encoding.UTF8.GetString(field.Bytes.Span)
            : Convert.ToBase64String(field.Bytes.Span),
        (_, nameof(Boolean)) => field.Number != 0,
        (_, nameof(Char)) => $"{(char)field.Number}",
        (_, nameof(Single)) => BitConverter.UInt32BitsToSingle((uint)field.Number),
        (_, nameof(Double)) => BitConverter.UInt64BitsToDouble(field.Number),
        (_, nameof(DateTime)) => DateTime.FromBinary((long)field.Number),
        (_, nameof(TimeSpan)) => new TimeSpan((long)field.Number),
        (_, nameof(DateOnly)) => DateOnly.FromDayNumber((int)field.Number),
        (_, nameof(TimeOnly)) => new TimeOnly((long)field.Number),
        (_, nameof(Byte) or ['U', 'I', ..]) => field.Number,
        (WireKind.Number, _) => (long)(field.Number >> 1) ^ -(long)(field.Number & 1),
        (WireKind.Fixed32, _) => (long)(int)field.Number,
        _ => (long)field.Number,
    };

    private void Write(WireField field, string[] types, string type)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(json.BytesCommitted, BytesMax);
        if (field.Target is { Kind: WireKind.Fields })
        {
            json.WriteStringValue("(an object that is shown above)");
            return;
        }

        field = field.Target ?? field;
        if (field.Type != 0)
        {
            types = field.Type > 0 && field.Type < shape.Length ? shape[field.Type] : [""];
            type = types[0];
        }

        switch (field.Groups, type)
        {
            case ([], _):
                WriteValue(ValueOf(field, type));
                break;
            case ([[{ Kind: WireKind.Fixed64 } time, { Kind: WireKind.Fixed64 } offset]], nameof(DateTimeOffset)):
                WriteValue(new DateTimeOffset(DateTime.FromBinary((long)time.Number).Ticks, new((long)offset.Number)));
                break;
            case ([var fields], ['[' or '{', ..]):
                WriteItems(fields, types, type[1..].Split(','));
                break;
            default:
                WriteMembers(field.Groups, types, type is ['=', .. var groups] ? groups.Split(';') : []);
                break;
        }
    }

    /// <summary>The items share the highest id. A count and a comparer come before them.</summary>
    private void WriteItems(List<WireField> fields, string[] types, string[] itemTypes)
    {
        var items = fields.Count < 2 ? [] : fields.FindAll(one => one.Id == fields[^1].Id);
        json.WriteStartArray();
        foreach (var entry in items.Chunk(itemTypes.Length))
        {
            if (entry is [var key, var value])
            {
                json.WriteStartObject();
                WriteMember("Key", key, types, itemTypes[0]);
                WriteMember("Value", value, types, itemTypes[1]);
                json.WriteEndObject();
            }
            else
            {
                Write(entry[0], types, Find(types, itemTypes[0]));
            }
        }

        json.WriteEndArray();
    }

    private void WriteMembers(List<List<WireField>> groups, string[] types, string[] known)
    {
        json.WriteStartObject();
        foreach (var (index, group) in groups.Index())
        {
            var members = Array.ConvertAll(
                known.Length == groups.Count ? known[index].Split(',') : [], static one => one.Split(':'));
            foreach (var field in group)
            {
                var id = field.Id.ToString(CultureInfo.InvariantCulture);
                var member = Array.Find(members, one => one.Length == 3 && one[0] == id);
                WriteMember(member?[1] ?? $"#{id}", field, types, member?[2]);
            }
        }

        json.WriteEndObject();
    }

    private void WriteMember(string name, WireField field, string[] types, string? type)
    {
        json.WritePropertyName(name);
        Write(field, types, Find(types, type));
    }

    private void WriteValue(object? value)
    {
        var format = value is DateTime or DateTimeOffset or DateOnly or TimeOnly ? "O" : null;
        var text = (value as IFormattable)?.ToString(format, CultureInfo.InvariantCulture) ?? value as string;
        if (value is long or ulong or decimal or (float and > float.NegativeInfinity and < float.PositiveInfinity)
            or (double and > double.NegativeInfinity and < double.PositiveInfinity))
        {
            json.WriteRawValue(text!);
        }
        else if (value is bool flag)
        {
            json.WriteBooleanValue(flag);
        }
        else
        {
            json.WriteStringValue(text);
        }
    }
}
