using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace CasPaxos.Client;

/// <summary>Lets a query treat a transactional state like any other.</summary>
internal static class CommittedJson
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = int.MaxValue };

    /// <summary>
    /// Returns Orleans' record with the members of its committed state added, and any other JSON as it is. The record's
    /// own members keep their names and values, because queries use them too.
    /// </summary>
    public static ReadOnlyMemory<byte> AddMembers(ReadOnlyMemory<byte> json)
    {
        if (json.Span.IndexOf("ommitted"u8) < 0)
        {
            return json;
        }

        using var document = JsonDocument.Parse(json, Deep);
        var record = document.RootElement;
        if (Find(record, "CommittedState") is not { ValueKind: JsonValueKind.Object } committed
            || Find(Find(record, "Metadata"), "CommitRecords").ValueKind == JsonValueKind.Undefined)
        {
            return json;
        }

        var taken = record.EnumerateObject().Select(NameOf).Append("$id").ToHashSet();
        var output = new ArrayBufferWriter<byte>();
        output.Write(JsonMarshal.GetRawUtf8Value(record)[..^1]);
        foreach (var member in committed.EnumerateObject().Where(member => !taken.Contains(NameOf(member))))
        {
            output.Write(",\""u8);
            output.Write(JsonMarshal.GetRawUtf8PropertyName(member));
            output.Write("\":"u8);
            output.Write(JsonMarshal.GetRawUtf8Value(member.Value));
        }

        output.Write("}"u8);
        return output.WrittenMemory;
    }

    /// <summary>It keeps the escapes, since a name may be no valid Unicode.</summary>
    private static string NameOf(JsonProperty member) =>
        System.Text.Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8PropertyName(member));

    private static JsonElement Find(JsonElement parent, string name) => parent.ValueKind != JsonValueKind.Object
        ? default
        : parent.EnumerateObject().Where(one => NameOf(one).Replace("_", "", StringComparison.Ordinal)
            .Equals(name, StringComparison.OrdinalIgnoreCase)).Select(static one => one.Value).FirstOrDefault();
}
