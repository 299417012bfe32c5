using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace CasPaxos.Registers;

/// <summary>
/// Compares a value with what JSON reads back of it, in all members that JSON writes. It finds the losses that depend
/// on the value, which <see cref="JsonLosses"/> cannot see in the type.
/// </summary>
internal static class JsonComparison
{
    private static readonly Loss Other = new(
        "would come back with another value; give it a setter that stores what it gets, and no initial value that " +
        "JSON keeps or adds to; or [JsonIgnore] if it may be lost");

    /// <summary>Names the member that differs, and the remedy; null if none does.</summary>
    public static string? FindLoss(JsonTypeInfo info, object? written, object? read) =>
        Compare(info, written, read) switch
        {
            null => null,
            { Path: "" } loss => $"the value {loss.Reason}",
            var loss => $"its member '{loss.Path.TrimStart('.')}' {loss.Reason}",
        };

    private static Loss? Compare(JsonTypeInfo info, object? written, object? read)
    {
        if (info.Type == typeof(object))
        {
            return written is null or JsonElement ? null : new(
                $"is declared as object, so its {written.GetType().Name} would come back as a JsonElement; declare " +
                "its type, or write a JsonElement");
        }

        if (info.Kind is JsonTypeInfoKind.None)
        {
            return CompareScalars(written, read);
        }

        if (written is null || read is null)
        {
            return written == read ? null : Other;
        }

        return info.Kind is not JsonTypeInfoKind.Object ? CompareCollections(info, written, read)
            : written.GetType() != read.GetType() ? new(
                $"would come back as a {read.GetType().Name}; name {written.GetType().Name} with [JsonDerivedType], " +
                "and give it a discriminator")
            : CompareMembers(info.Options.GetTypeInfo(written.GetType()), written, read);
    }

    /// <summary>A type with a converter of its own may have no equality.</summary>
    private static Loss? CompareScalars(object? written, object? read) => written switch
    {
        string text when !text.Equals(read) && text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF') =>
            new("would come back with another text; JSON cannot hold half of a surrogate pair, so cut no emoji"),
        byte[] bytes => read is byte[] copy && bytes.AsSpan().SequenceEqual(copy) ? null : Other,
        null => read is null or JsonDocument ? null : Other,
        Enum => written.Equals(read) ? null : Other,
        _ => written.GetType().Assembly != typeof(object).Assembly || written is not (IConvertible or IFormattable)
            || written.Equals(read) ? null : Other,
    };

    private static Loss? CompareMembers(JsonTypeInfo info, object written, object read)
    {
        foreach (var property in info.Properties)
        {
            if (property is not { Get: { } get, CustomConverter: null, IsExtensionData: false })
            {
                continue;
            }

            var type = info.Options.GetTypeInfo(property.PropertyType);
            var value = get(written);
            if (Compare(type, value, get(read)) is { } loss && property.AttributeProvider is MemberInfo member
                && member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
                    is not (JsonIgnoreCondition.WhenReading or JsonIgnoreCondition.WhenWriting)

                // A computed member that differs between two looks, such as an age, stores nothing.
                && (JsonLosses.IsRead(property) || Compare(type, value, get(written)) is null))
            {
                return loss with { Path = $".{member.Name}{loss.Path}" };
            }
        }

        return null;
    }

    private static Loss? CompareCollections(JsonTypeInfo info, object written, object read)
    {
        if (written is not IEnumerable items || read is not IEnumerable copies)
        {
            return null;
        }

        if (JsonComparers.Of(written) is { } comparer && JsonComparers.Of(read) is var kept && !comparer.Equals(kept)
            && (comparer is StringComparer || comparer.GetType() != kept?.GetType()))
        {
            return new(
                $"would lose its comparer {comparer.GetType().Name}; keep it in a property with a setter, whose " +
                "initial value has this comparer");
        }

        var type = info.Options.GetTypeInfo(info.ElementType!);
        if (info.Kind is JsonTypeInfoKind.Dictionary)
        {
            return written is IDictionary entries && read is IDictionary found
                ? CompareEntries(type, entries, found)
                : null;
        }

        var loss = CompareItems(type, items.Cast<object?>(), copies.Cast<object?>());
        return loss is not null && IsSet(read.GetType()) ? CompareItems(type, Sort(items), Sort(copies)) : loss;

        IEnumerable<object?> Sort(IEnumerable set) =>
            set.Cast<object?>().OrderBy(item => JsonSerializer.Serialize(item, type), StringComparer.Ordinal);
    }

    private static bool IsSet(Type type) => Array.Exists(
        type.GetInterfaces(), static one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(ISet<>));

    private static Loss? CompareEntries(JsonTypeInfo type, IDictionary written, IDictionary read)
    {
        foreach (DictionaryEntry entry in written)
        {
            // A key with a converter of its own may have no equality.
            if ((read.Contains(entry.Key) ? Compare(type, entry.Value, read[entry.Key])
                : CompareScalars(entry.Key, read: null)) is { } loss)
            {
                return loss with { Path = $"[]{loss.Path}" };
            }
        }

        return written.Count == read.Count ? null : Other;
    }

    private static Loss? CompareItems(JsonTypeInfo type, IEnumerable<object?> written, IEnumerable<object?> read)
    {
        using var copies = read.GetEnumerator();
        foreach (var (index, item) in written.Index())
        {
            if (!copies.MoveNext())
            {
                return Other;
            }

            if (Compare(type, item, copies.Current) is { } loss)
            {
                return loss with { Path = $"[{index}]{loss.Path}" };
            }
        }

        return copies.MoveNext() ? Other : null;
    }

    private sealed record Loss(string Reason, string Path = "");
}
