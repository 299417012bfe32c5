using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Writes parts of a JSON document as a new one. Names and values keep their bytes. An object that several places share
/// is written where it is needed first, since the place that had it may be left out.
/// </summary>
internal sealed class JsonCopy
{
    private readonly ArrayBufferWriter<byte> _output = new();
    private readonly ILookup<string, JsonElement> _objects;
    private readonly HashSet<string> _shared = [];
    private readonly HashSet<string> _written = [];

    public JsonCopy(JsonElement root)
    {
        var objects = new List<(string Id, JsonElement Value)>();
        Index(root, objects);
        _objects = objects.ToLookup(static one => one.Id, static one => one.Value);
        if (MarkOf(root, "$id") is { } own)
        {
            _written.Add(own);
        }
    }

    public byte[] ToArray() => _output.WrittenSpan.ToArray();

    public void WriteRaw(string json) => Encoding.UTF8.GetBytes(json, _output);

    /// <exception cref="FormatException">A reference does not name exactly one object.</exception>
    public void Write(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            WriteAll("[]"u8, value.EnumerateArray(), Write);
        }
        else if (value.ValueKind != JsonValueKind.Object)
        {
            _output.Write(JsonMarshal.GetRawUtf8Value(value));
        }
        else if ((MarkOf(value, "$ref") ?? MarkOf(value, "$id")) is not { } id || !_shared.Contains(id))
        {
            WriteObject(value.EnumerateObject(), member => Write(member.Value));
        }
        else if (_written.Add(id))
        {
            var target = _objects[id].Count() == 1 ? _objects[id].First()
                : throw new FormatException($"The reference {id} does not name one object.");
            WriteObject(target.EnumerateObject(), member => Write(member.Value));
        }
        else
        {
            WriteRaw($"{{\"$ref\":{id}}}");
        }
    }

    public void WriteObject(IEnumerable<JsonProperty> members, Action<JsonProperty> writeValue) =>
        WriteAll("{}"u8, members, member =>
        {
            _output.Write("\""u8);
            _output.Write(JsonMarshal.GetRawUtf8PropertyName(member));
            _output.Write("\":"u8);
            writeValue(member);
        });

    /// <summary>Metadata comes first. A later member with such a name is a user's key in a dictionary.</summary>
    private static string? MarkOf(JsonElement value, string name) =>
        value.EnumerateObject().FirstOrDefault() is { Value.ValueKind: JsonValueKind.String } first
        && first.NameEquals(name)
            ? first.Value.GetRawText()
            : null;

    private void WriteAll<T>(ReadOnlySpan<byte> brackets, IEnumerable<T> items, Action<T> write)
    {
        _output.Write(brackets[..1]);
        var separator = ""u8;
        foreach (var item in items)
        {
            _output.Write(separator);
            separator = ","u8;
            write(item);
        }

        _output.Write(brackets[1..]);
    }

    private void Index(JsonElement value, List<(string Id, JsonElement Value)> objects)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            value.EnumerateArray().ToList().ForEach(item => Index(item, objects));
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            if (MarkOf(value, "$ref") is { } target)
            {
                _shared.Add(target);
            }
            else if (MarkOf(value, "$id") is { } id)
            {
                objects.Add((id, value));
            }

            value.EnumerateObject().ToList().ForEach(member => Index(member.Value, objects));
        }
    }
}
