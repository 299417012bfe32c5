using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Unicode;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Turns a stored state into ordinary JSON. Orleans' serializer names the type and the id of each object, and wraps
/// lists in objects, which would be in the way of every path. Names and values keep their bytes.
/// </summary>
internal sealed class StateJson
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1000 };

    private readonly HashSet<string> _referenced = [];
    private readonly ArrayBufferWriter<byte> _output;

    private StateJson(int bytes) => _output = new(bytes);

    /// <summary>Returns UTF-8; null if another serializer has written the state.</summary>
    public static ReadOnlyMemory<byte>? TryConvert(GrainStateRecord record)
    {
        var text = record.ToReadable();
        if (!Utf8.IsValid(text.Span))
        {
            return null;
        }

        try
        {
            using var document = JsonDocument.Parse(text, Deep);
            var json = new StateJson(text.Length);
            if (text.Span.IndexOf("\"$ref\""u8) >= 0)
            {
                json.FindReferences(document.RootElement);
            }

            json.Write(document.RootElement);
            return json._output.WrittenMemory;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static bool IsMetadata(JsonProperty member, ReadOnlySpan<byte> name) =>
        member.Value.ValueKind == JsonValueKind.String && IsNamed(member, name);

    private static bool IsNamed(JsonProperty member, ReadOnlySpan<byte> name) =>
        JsonMarshal.GetRawUtf8PropertyName(member).SequenceEqual(name);

    private void FindReferences(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in value.EnumerateArray())
            {
                FindReferences(item);
            }
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in value.EnumerateObject())
            {
                if (IsMetadata(member, "$ref"u8))
                {
                    _referenced.Add(member.Value.GetRawText());
                }

                FindReferences(member.Value);
            }
        }
    }

    private void Write(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Object)
        {
            WriteObject(value);
        }
        else if (value.ValueKind == JsonValueKind.Array)
        {
            _output.Write("["u8);
            var separator = ""u8;
            foreach (var item in value.EnumerateArray())
            {
                _output.Write(separator);
                separator = ","u8;
                Write(item);
            }

            _output.Write("]"u8);
        }
        else
        {
            _output.Write(JsonMarshal.GetRawUtf8Value(value));
        }
    }

    /// <summary>Metadata comes first. Later members with such names are a user's keys in a dictionary.</summary>
    private void WriteObject(JsonElement value)
    {
        List<JsonProperty> members = [.. value.EnumerateObject()];
        var all = members.Count;
        var hasId = all > 0 && IsMetadata(members[0], "$id"u8);
        var afterId = hasId ? 1 : 0;
        if (all > afterId && IsMetadata(members[afterId], "$type"u8))
        {
            members.RemoveAt(afterId);
        }

        if (hasId && (_referenced.Count == 0 || !_referenced.Contains(members[0].Value.GetRawText())))
        {
            members.RemoveAt(0);
        }

        if (all > 1 && members is [var only]
            && ((only.Value.ValueKind == JsonValueKind.Array && IsNamed(only, "$values"u8))
                || (!hasId && IsMetadata(only, "$value"u8))))
        {
            Write(only.Value);
            return;
        }

        _output.Write("{"u8);
        var beginning = "\""u8;
        foreach (var member in members)
        {
            _output.Write(beginning);
            beginning = ",\""u8;
            _output.Write(JsonMarshal.GetRawUtf8PropertyName(member));
            _output.Write("\":"u8);
            Write(member.Value);
        }

        _output.Write("}"u8);
    }
}
