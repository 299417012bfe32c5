using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace CasPaxos.Orleans;

/// <summary>Reads JSON from a register. Its property <c>format</c> is the version of its format.</summary>
internal static class FormattedJson
{
    /// <inheritdoc cref="Registers.ReflectedJson"/>
    public static IJsonTypeInfoResolver Resolver => Registers.ReflectedJson.Resolver;

    /// <summary>Decodes the value of a register.</summary>
    /// <param name="key">The register, for messages.</param>
    /// <param name="what">The expected content, for messages.</param>
    /// <param name="known">The format that this version can read.</param>
    /// <param name="options">The options for the other properties.</param>
    /// <param name="json">
    /// Returns the text. If it throws while it decompresses the value, this counts as invalid JSON.
    /// </param>
    /// <param name="older">An older format that it reads too; null for none.</param>
    /// <exception cref="InvalidDataException">The value has another content, or another format.</exception>
    public static T Decode<T>(
        RegisterKey key,
        string what,
        int known,
        JsonSerializerOptions options,
        Func<ReadOnlyMemory<byte>> json,
        int? older = null)
    {
        try
        {
            // Check the format first, because the other properties may have another meaning in a newer format.
            using var document = JsonDocument.Parse(json());
            var format = document.RootElement.GetProperty("format").GetInt32();
            return format == known || format == older
                ? document.Deserialize<T>(options)!
                : throw new InvalidDataException(
                    $"Register '{key}' holds the {what} in format {format}, but this silo knows only format {known}. " +
                    "The register was not changed.");
        }
        catch (Exception failure)
            when (failure is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new InvalidDataException($"Register '{key}' holds no {what}: {failure.Message}", failure);
        }
    }
}
