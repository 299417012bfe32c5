using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Shows a binary state as JSON, with the values that the JSON serializer would write. It needs none of the
/// application's types, only the record's <see cref="StoredShape"/>. It marks each value whose type it does not know.
/// </summary>
internal sealed class BinaryStateText(StoredShape shape, Utf8JsonWriter json, long repeatsUntil)
{
    /// <summary>Begins each text that stands in for a value.</summary>
    public const string NotDecoded = "(not decoded";

    /// <summary>References to a long text could otherwise multiply the size.</summary>
    private const int BytesMax = 256 * 1024 * 1024;

    private const int DepthMax = 400;

    /// <summary>The objects around the present field. A reference to one of them is a cycle.</summary>
    private readonly HashSet<WireField> _open = [];

    /// <summary>Returns null if the payload is damaged.</summary>
    public static ReadOnlyMemory<byte>? TryRender(ReadOnlyMemory<byte> shape, ReadOnlyMemory<byte> payload)
    {
        var output = new ArrayBufferWriter<byte>();
        try
        {
            using var json =
                new Utf8JsonWriter(output, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
            var stored = new StoredShape(shape.Span);

            // Objects that share objects can double the text at each level.
            var repeatsUntil = Math.Min((1024 * 1024) + (100L * payload.Length), BytesMax / 2);
            new BinaryStateText(stored, json, repeatsUntil).Write(WireField.Parse(payload), stored.Root);
        }
        catch (Exception wrong) when (wrong is FormatException or ArgumentException or OverflowException)
        {
            return null;
        }

        return output.WrittenMemory;
    }

    private static string? TextOf(object? value) =>
        value is null or JsonNode ? null : Convert.ToString(value, CultureInfo.InvariantCulture);

    private static string Mark(WireField field) => field.Kind switch
    {
        WireKind.Fields => $"{NotDecoded})",
        WireKind.Bytes when WireValues.TryDecode(field, "String") is string text && !text.Any(char.IsControl) =>
            $"{NotDecoded}: '{text}')",
        WireKind.Bytes => $"{NotDecoded}: 0x{Convert.ToHexString(field.Bytes.Span)})",
        _ => $"{NotDecoded}: 0x{field.Number:X})",
    };

    private ShapeType TypeOf(WireField field, ShapeType declared)
    {
        var type = shape.Resolve(field.Content.Type ?? field.Type, declared);
        if (type.Kind != ShapeKind.OneOf)
        {
            return type;
        }

        var readings = type.ListCandidates(field.Content)
            .DistinctBy(one => WireValues.TryDecode(field.Content, one.Name) ?? one).ToList();
        return readings is [var only] ? only : ShapeType.Unknown;
    }

    private void Write(WireField field, ShapeType declared)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(json.BytesCommitted, BytesMax);
        var type = TypeOf(field, declared);
        var content = field.Content;
        if (field.IsNull)
        {
            json.WriteNullValue();
        }
        else if (WireValues.TryDecode(content, type.Name) is { } value)
        {
            WriteValue(value);
        }
        else if (content.Kind != WireKind.Fields || json.CurrentDepth > DepthMax)
        {
            json.WriteStringValue(Mark(content));
        }
        else if ((content != field && json.BytesCommitted > repeatsUntil) || !_open.Add(content))
        {
            json.WriteStringValue("(an object that is shown above)");
        }
        else
        {
            WriteFields(content, type);
            _open.Remove(content);
        }
    }

    private void WriteFields(WireField field, ShapeType type)
    {
        var collection = type.BaseCollection ?? type;
        var items = WireCollection.TryListStored(collection, field.Groups[0]);
        if (items is not null && field.Groups.Skip(1).All(static group => group is []))
        {
            WriteItems(field.Groups[0], items, collection);
            return;
        }

        var known = type.Groups.Count == field.Groups.Count ? type : ShapeType.Unknown;
        if (known == ShapeType.Unknown && field.Groups.All(static group => group is []))
        {
            json.WriteStringValue(Mark(field));
            return;
        }

        json.WriteStartObject();
        if (items is not null)
        {
            json.WritePropertyName("$values");
            WriteItems(field.Groups[0], items, collection);
        }

        WriteMembers(field, known, firstGroup: items is null ? 0 : 1);
        json.WriteEndObject();
    }

    /// <summary>Of several members with one name, that of the derived type keeps it. The others get a number.</summary>
    private void WriteMembers(WireField owner, ShapeType type, int firstGroup)
    {
        var members = owner.Groups.Index().Skip(firstGroup).SelectMany(group => group.Item.Select(
            field => (Field: field, Member: type.Find(group.Index, field.Id) ?? ShapeMember.Unnamed(field.Id))))
            .ToList();
        var left = members.CountBy(static one => one.Member.Name).ToDictionary();
        foreach (var (field, member) in members)
        {
            var later = --left[member.Name];
            json.WritePropertyName(later == 0 ? member.Name : $"{member.Name}~{later}");
            Write(field, member.Type);
        }
    }

    private void WriteItems(List<WireField> fields, List<WireField> items, ShapeType type)
    {
        if (type.Arguments is [var key, var value])
        {
            WriteEntries([.. items.Chunk(2)], key, value);
            return;
        }

        const int RankMax = 32;
        var lengths = WireCollection.Find(type.Name) is { IsGrid: true } && items is not []
            ? fields[0].Groups[0].Skip(1).Take(RankMax).Select(
                static one => (int)(WireValues.TryDecode(one, "Int32") as BigInteger? ?? 1)).ToArray()
            : [];
        WriteArray(items, type.Arguments[0], lengths);
    }

    private void WriteArray(List<WireField> items, ShapeType type, int[] lengths)
    {
        json.WriteStartArray();
        if (lengths is [> 0 and var rows, _, ..])
        {
            foreach (var row in items.Chunk(items.Count / rows))
            {
                WriteArray([.. row], type, lengths[1..]);
            }
        }
        else
        {
            items.ForEach(item => Write(item, type));
        }

        json.WriteEndArray();
    }

    /// <summary>A dictionary is an object if its keys have distinct texts, and otherwise a list of pairs.</summary>
    private void WriteEntries(List<WireField[]> entries, ShapeType key, ShapeType value)
    {
        var names = entries.ConvertAll(entry => NameOf(entry[0], key));
        if (names.OfType<string>().Distinct().Count() == names.Count)
        {
            json.WriteStartObject();
            foreach (var (name, entry) in names.Zip(entries))
            {
                json.WritePropertyName(name!);
                Write(entry[1], value);
            }

            json.WriteEndObject();
            return;
        }

        json.WriteStartArray();
        foreach (var entry in entries)
        {
            json.WriteStartObject();
            json.WritePropertyName("Key");
            Write(entry[0], key);
            json.WritePropertyName("Value");
            Write(entry[1], value);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>JSON has the name of an enum's constant in a key, and its number everywhere else.</summary>
    private string? NameOf(WireField key, ShapeType declared)
    {
        var type = TypeOf(key, declared);
        var value = WireValues.TryDecode(key.Content, type.Name);
        return type.Constants.FirstOrDefault(one => value is BigInteger number && number == one.Value).Key
            ?? TextOf(value);
    }

    private void WriteValue(object value)
    {
        switch (value)
        {
            case JsonNode node:
                node.WriteTo(json);
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case not string when TextOf(value) is [.., >= '0' and <= '9'] number:
                json.WriteRawValue(number);
                break;
            default:
                json.WriteStringValue(TextOf(value)); // Also NaN and the infinities.
                break;
        }
    }
}
