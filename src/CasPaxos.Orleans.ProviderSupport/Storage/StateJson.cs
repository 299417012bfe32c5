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

    /// <summary>The ids that remain, because a reference to them does.</summary>
    private readonly HashSet<string> _referenced = [];

    /// <summary>The objects that take the place of their references.</summary>
    private readonly Dictionary<string, JsonElement> _objects = [];

    /// <summary>The objects around the present value. A reference to one of them is a cycle.</summary>
    private readonly HashSet<string> _open = [];

    private readonly ArrayBufferWriter<byte> _output;
    private readonly long _repeatsUntil;
    private int _depth;

    /// <summary>Objects that share objects can double the text at each level, so repetitions have a limit.</summary>
    private StateJson(int bytes) =>
        (_output, _repeatsUntil) = (new(bytes), Math.Min((1024 * 1024) + (100L * bytes), 128 * 1024 * 1024));

    /// <summary>Returns UTF-8; null if another serializer has written the state.</summary>
    /// <param name="record">The state.</param>
    /// <param name="keepsReferences">False to repeat a shared object in each place, so that paths find it.</param>
    public static ReadOnlyMemory<byte>? TryConvert(GrainStateRecord record, bool keepsReferences = false)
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
                json.FindReferences(document.RootElement, keepsReferences);
            }

            var known = json._referenced.Count;
            json.Write(document.RootElement);
            if (json._referenced.Count > known)
            {
                json._output.ResetWrittenCount(); // Only now is it known which objects need their ids.
                json.Write(document.RootElement);
            }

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

    private void FindReferences(JsonElement value, bool keeps)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in value.EnumerateArray())
            {
                FindReferences(item, keeps);
            }
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            foreach (var (index, member) in value.EnumerateObject().Index())
            {
                if (keeps && IsMetadata(member, "$ref"u8))
                {
                    _referenced.Add(member.Value.GetRawText());
                }
                else if (!keeps && index == 0 && IsMetadata(member, "$id"u8))
                {
                    _objects.TryAdd(member.Value.GetRawText(), value);
                }

                FindReferences(member.Value, keeps);
            }
        }
    }

    private void Write(JsonElement value)
    {
        _depth++;
        if (value.ValueKind == JsonValueKind.Object)
        {
            WriteShared(value);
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
        else if (value.ValueKind == JsonValueKind.Number
            && JsonMarshal.GetRawUtf8Value(value) is [.. var digits, (byte)'e', (byte)'0']
            && !digits.Contains((byte)'.'))
        {
            _output.Write(digits); // That is how a decimal without a fraction is stored.
            _output.Write(".0"u8);
        }
        else
        {
            _output.Write(JsonMarshal.GetRawUtf8Value(value));
        }

        _depth--;
    }

    /// <summary>Writes an object, or the one that it refers to.</summary>
    private void WriteShared(JsonElement value)
    {
        if (_objects.Count == 0 || value.GetPropertyCount() == 0)
        {
            WriteObject(value);
            return;
        }

        var first = value.EnumerateObject().First();
        var isReference = IsMetadata(first, "$ref"u8) && value.GetPropertyCount() == 1;
        var id = isReference || IsMetadata(first, "$id"u8) ? first.Value.GetRawText() : null;
        if (isReference && _objects.TryGetValue(id!, out var shared))
        {
            if (_open.Contains(id!) || _output.WrittenCount > _repeatsUntil || _depth > Deep.MaxDepth / 2)
            {
                _referenced.Add(id!);
            }
            else
            {
                value = shared;
            }
        }

        var isOpened = id is not null && _open.Add(id);
        WriteObject(value);
        if (isOpened)
        {
            _open.Remove(id!);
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
                || (!hasId && IsNamed(only, "$value"u8))))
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
