using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace CasPaxos.Orleans.Storage;

/// <summary>A JSON payload, with the notation for types and shared objects that .NET's serializers use.</summary>
internal sealed class JsonPayload(JsonDocument document) : IDisposable
{
    private static readonly JsonDocumentOptions Lenient =
        new() { MaxDepth = 1000, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    private Dictionary<string, JsonElement>? _objects;

    public JsonElement Root => document.RootElement;

    /// <returns>Null if the payload is no JSON.</returns>
    public static JsonPayload? TryParse(ReadOnlyMemory<byte> payload)
    {
        var start = payload.Span.StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0;
        try
        {
            return System.Text.Unicode.Utf8.IsValid(payload.Span)
                ? new(JsonDocument.Parse(payload[start..], Lenient))
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static string? IdOf(JsonElement value) => JsonHead.Of(value).Id;

    /// <summary>Returns the .NET type that an object names. A discriminator, which has no assembly, is none.</summary>
    public static string? ClassOf(JsonElement value) =>
        JsonHead.Of(value).Type?.GetString() is { } name && name.Contains(',', StringComparison.Ordinal) ? name : null;

    /// <summary>Returns a list or a byte array without the object that carries its type and id.</summary>
    public static JsonElement Unwrap(JsonElement value) => value.ValueKind == JsonValueKind.Object
        && (value.TryGetProperty("$values"u8, out var inner) || value.TryGetProperty("$value"u8, out inner))
        && value.EnumerateObject().All(static one => one.Name is "$id" or "$type" or "$values" or "$value")
            ? inner
            : value;

    public static IEnumerable<JsonElement> ChildrenOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject().Select(static one => one.Value),
        JsonValueKind.Array => value.EnumerateArray(),
        _ => [],
    };

    /// <summary>Returns the object that a reference or a repetition stands for, and any other value as it is.</summary>
    public JsonElement Resolve(JsonElement value)
    {
        var head = JsonHead.Of(value);
        if (head.Reference is { } id && Find(id) is { } shared)
        {
            value = shared;
            head = JsonHead.Of(value);
        }

        // Each step shortens the id.
        while (head.Original is { } original && Find(original) is { } first)
        {
            value = first;
            head = JsonHead.Of(value);
        }

        return value;
    }

    /// <summary>Returns the object that has an id; null if there is none.</summary>
    public JsonElement? Find(string id) => (_objects ??= FindObjects()).TryGetValue(id, out var found) ? found : null;

    /// <summary>Returns a number above 0 that no other value of this payload has.</summary>
    public int PositionOf(JsonElement value)
    {
        JsonMarshal.GetRawUtf8Value(Root).Overlaps(JsonMarshal.GetRawUtf8Value(value), out var offset);
        return offset + 1;
    }

    public void Dispose() => document.Dispose();

    private Dictionary<string, JsonElement> FindObjects()
    {
        var objects = new Dictionary<string, JsonElement>();
        var pending = new Stack<JsonElement>([Root]);
        while (pending.TryPop(out var value))
        {
            if (IdOf(value) is { } id)
            {
                objects[id] = value;
            }

            foreach (var child in ChildrenOf(value))
            {
                pending.Push(child);
            }
        }

        return objects;
    }
}
