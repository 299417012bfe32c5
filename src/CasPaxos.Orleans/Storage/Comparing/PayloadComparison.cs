using System.Text.Json;
using System.Text.RegularExpressions;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Finds what this build would lose of a stored payload. It reads the payload, writes it again, and looks for each
/// stored value in the result. So converters, attributes and settings count as they do in a real write.
/// </summary>
internal static partial class PayloadComparison
{
    /// <summary>Returns each member that cannot be read, or that the next write would drop or change.</summary>
    public static IReadOnlyList<MemberLoss> FindLosses<T>(
        IGrainStorageSerializer serializer, ReadOnlyMemory<byte> stored)
    {
        T? read;
        try
        {
            read = serializer.Deserialize<T>(new BinaryData(stored));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return [Explain(typeof(T), stored, failure)];
        }

        return FindLosses(serializer, stored, read);
    }

    /// <summary>Does the same for a caller that has just read the payload, and has not changed the result.</summary>
    public static IReadOnlyList<MemberLoss> FindLosses<T>(
        IGrainStorageSerializer serializer, ReadOnlyMemory<byte> stored, T? justRead)
    {
        var type = justRead?.GetType() ?? typeof(T);
        ReadOnlyMemory<byte> written;
        try
        {
            written = serializer.Serialize(justRead).ToMemory();
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return [new(LossKind.Unwritable, MemberLoss.NameOf(type), FindMember(type, failure))];
        }

        return Compare(type, stored, written);
    }

    /// <summary>Returns what a stored payload has, and the one that was written from it lacks.</summary>
    public static IReadOnlyList<MemberLoss> Compare(
        Type type, ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> written)
    {
        if (stored.Span.SequenceEqual(written.Span))
        {
            return [];
        }

        using var before = JsonPayload.TryParse(stored);
        using var after = before is null ? null : JsonPayload.TryParse(written);
        return (after is null ? null : JsonComparison.TryFindLosses(type, before!, after))
            ?? [new(LossKind.Unchecked, MemberLoss.NameOf(type), "")];
    }

    /// <summary>Says where a read has failed. The exception's own message may quote values and keys.</summary>
    public static MemberLoss Explain(Type type, ReadOnlyMemory<byte> stored, Exception failure)
    {
        using var payload = JsonPayload.TryParse(stored);
        if (payload is null || JsonPayload.ClassOf(payload.Root) is not { } name)
        {
            return new(LossKind.Unreadable, MemberLoss.NameOf(type), FindMember(type, failure));
        }

        // An event is read as its base type, but its own class is the one to mend, even if this build lacks it.
        return JsonContract.FindType(name) is { } own
            ? new(LossKind.Unreadable, MemberLoss.NameOf(own), FindMember(own, failure))
            : new(LossKind.Unreadable, name.Split(',', '`')[0].Split('.', '+')[^1], "");
    }

    /// <summary>Follows the path in a serializer's exception for as long as it names members of the type.</summary>
    private static string FindMember(Type type, Exception failure)
    {
        var site = new JsonSite(type);
        foreach (Match step in PathStep().Matches(PathOf(failure) ?? ""))
        {
            var name = step.Groups["name"].Value;
            if (name is "$" or "$values" or "$type")
            {
                continue;
            }

            if (site.Contract.ItemType is null && site.Contract.Find(name) is null)
            {
                break;
            }

            site = site.Enter(name);
        }

        return site.Path;
    }

    private static string? PathOf(Exception? failure) => failure switch
    {
        null => null,
        JsonException { Path: { } path } => path,
        Newtonsoft.Json.JsonSerializationException { Path: { } path } => path,
        Newtonsoft.Json.JsonReaderException { Path: { } path } => path,
        _ => PathOf(failure.InnerException),
    };

    [GeneratedRegex(@"\['(?<name>.*?)'\]|\[\d+\]|(?<name>[^.\[]+)", RegexOptions.Singleline)]
    private static partial Regex PathStep();
}
