using System.Text.Json;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>
/// The coordinator of a transaction keeps a commit record in its state until all participants have confirmed it. One
/// that asks later and finds no record aborts its part (rule 52). Pure.
/// </summary>
internal static class CommitRecords
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1000 };

    /// <summary>True if a value is a transactional state with such a record. False if it cannot be read.</summary>
    /// <param name="key">The register.</param>
    /// <param name="value">Its whole value.</param>
    public static bool AreIn(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        if (!GrainStateRecord.HasKnownHead(value.Span))
        {
            return false;
        }

        try
        {
            using var json = JsonDocument.Parse(GrainStateRecord.Parse(key, value).ToReadable(), Deep);
            var records = Find(Find(json.RootElement, "Metadata"), "CommitRecords");
            return records.ValueKind switch
            {
                // A dictionary in JSON also has texts such as $id. The binary serializer's is shown as an array.
                JsonValueKind.Object =>
                    records.EnumerateObject().Any(static one => one.Value.ValueKind == JsonValueKind.Object),
                JsonValueKind.Array => records.GetArrayLength() > 0,
                _ => false,
            };
        }
        catch (Exception failure) when (failure is JsonException or InvalidDataException or InvalidOperationException)
        {
            return false; // The last one means a name that is no valid Unicode.
        }
    }

    private static JsonElement Find(JsonElement parent, string name) => parent.ValueKind != JsonValueKind.Object
        ? default
        : parent.EnumerateObject().Where(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(static one => one.Value).FirstOrDefault();
}
