using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using CasPaxos.Orleans.Storage;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Admin;

/// <summary>A member of a state that differs from the backup.</summary>
/// <param name="Path">Such as <c>Lines[2].Price</c>; empty for the state as a whole.</param>
/// <param name="Now">Its present JSON; null if the state lacks it.</param>
/// <param name="Then">Its JSON in the backup; null if the state lacked it.</param>
internal sealed record MemberDifference(string Path, string? Now, string? Then);

/// <summary>Compares two states member by member, as <c>caspaxos sql</c> shows them. Pure.</summary>
internal static class MemberDifferences
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1000 };

    /// <summary>Returns null unless the register has a state as JSON, which is not cleared and not in parts.</summary>
    public static JsonElement? ReadState(string key, ReadOnlyMemory<byte>? stored)
    {
        try
        {
            return stored is { } value && !Root.IsRoot(value.Span) && GrainOwner.Of(key, value) is { IsState: true }
                && GrainStateRecord.Parse(new RegisterKey(key), value) is { Cleared: false } record
                && StateJson.TryConvert(record) is { } json
                    ? JsonElement.Parse(json.Span, Deep)
                    : null;
        }
        catch (Exception wrong) when (wrong is InvalidDataException or JsonException)
        {
            return null;
        }
    }

    public static IEnumerable<MemberDifference> Compare(JsonElement? now, JsonElement? then, string path = "")
    {
        if (now is not { ValueKind: JsonValueKind.Object or JsonValueKind.Array } || now?.ValueKind != then?.ValueKind)
        {
            var whole = new MemberDifference(path.TrimStart('.'), now?.GetRawText(), then?.GetRawText());
            return whole.Now == whole.Then ? [] : [whole];
        }

        var present = ListMembers(now!.Value);
        var former = ListMembers(then!.Value);
        return present.Keys.Union(former.Keys)
            .SelectMany(name => Compare(present.GetValueOrDefault(name), former.GetValueOrDefault(name), path + name));
    }

    /// <summary>Names keep their escapes, because half of a surrogate pair cannot be decoded.</summary>
    private static Dictionary<string, JsonElement?> ListMembers(JsonElement value)
    {
        var members = value.ValueKind == JsonValueKind.Array
            ? value.EnumerateArray().Select(static (item, index) => (Name: $"[{index}]", Value: item))
            : value.EnumerateObject().Select(static one =>
                (Name: $".{Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8PropertyName(one))}", one.Value));
        return members.DistinctBy(static one => one.Name)
            .ToDictionary(static one => one.Name, static JsonElement? (one) => one.Value);
    }
}
