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

    public static string? IdOf(JsonElement value) => TextOf(value, "$id"u8);

    /// <summary>Returns the .NET type that an object names. A discriminator, which has no assembly, is none.</summary>
    public static string? ClassOf(JsonElement value) =>
        TextOf(value, "$type"u8) is { } name && name.Contains(',', StringComparison.Ordinal) ? name : null;

    /// <summary>Returns a list or a byte array without the object that carries its type and id.</summary>
    public static JsonElement Unwrap(JsonElement value) => value.ValueKind == JsonValueKind.Object
        && (value.TryGetProperty("$values"u8, out var inner) || value.TryGetProperty("$value"u8, out inner))
        && value.EnumerateObject().All(static one => one.Name is "$id" or "$type" or "$values" or "$value")
            ? inner
            : value;

    /// <summary>Returns the object that a reference stands for, and any other value as it is.</summary>
    public JsonElement Resolve(JsonElement value)
    {
        if (TextOf(value, "$ref"u8) is not { } id)
        {
            return value;
        }

        _objects ??= FindObjects();
        return _objects.GetValueOrDefault(id, value);
    }

    public void Dispose() => document.Dispose();

    private static string? TextOf(JsonElement value, ReadOnlySpan<byte> name) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var text)
        && text.ValueKind == JsonValueKind.String
            ? text.ToString()
            : null;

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

            var children = value.ValueKind switch
            {
                JsonValueKind.Object => value.EnumerateObject().Select(static one => one.Value),
                JsonValueKind.Array => value.EnumerateArray(),
                _ => [],
            };
            foreach (var child in children)
            {
                pending.Push(child);
            }
        }

        return objects;
    }
}
