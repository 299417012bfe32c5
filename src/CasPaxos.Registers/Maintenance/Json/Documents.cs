using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The JSON of the tools. Files, the command line and the HTTP API have the same names.</summary>
internal static class Documents
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, // The text is not for web pages.
        PropertyNameCaseInsensitive = false,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        TypeInfoResolver = ReflectedJson.Resolver,
    };

    /// <summary>Returns a document as one line, with its line break.</summary>
    public static byte[] Write(object document) => [.. JsonSerializer.SerializeToUtf8Bytes(document, Options), 10];

    /// <summary>Does the same for many documents, without a copy of each.</summary>
    public static void Write<T>(T document, IBufferWriter<byte> target)
    {
        using var writer = new Utf8JsonWriter(target, new() { Encoder = Options.Encoder, SkipValidation = true });
        JsonSerializer.Serialize(writer, document, Options);
        target.Write("\n"u8);
    }

    /// <exception cref="JsonException">The bytes are not such a document.</exception>
    public static T Read<T>(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<T>(bytes, Options) ?? throw new JsonException("The document is null.");

    /// <summary>Returns one object with the properties of several.</summary>
    public static JsonObject Join(params object[] parts) => new(parts
        .SelectMany(static part => JsonSerializer.SerializeToNode(part, Options)!.AsObject())
        .Select(static property => KeyValuePair.Create(property.Key, property.Value?.DeepClone())));
}

/// <summary>A value in JSON: as text if it is UTF-8, otherwise as base64.</summary>
internal sealed record ValueText(string Value, string Encoding)
{
    private const string Text = "utf-8";

    public static ValueText Of(ReadOnlyMemory<byte> value) => System.Text.Unicode.Utf8.IsValid(value.Span)
        ? new(System.Text.Encoding.UTF8.GetString(value.Span), Text)
        : new(Convert.ToBase64String(value.Span), "base64");

    public override string ToString() => Encoding == Text ? Value : $"{Encoding}:{Value}";
}
