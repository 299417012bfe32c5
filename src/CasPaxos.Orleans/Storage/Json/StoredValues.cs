using System.Collections;
using System.Runtime.CompilerServices;
using Newtonsoft.Json.Linq;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Compares a state with the copy that a read has made, in all that must come back. Caches do not count, nor does what
/// the application's converters, attributes and callbacks decide. Pure.
/// </summary>
internal sealed class StoredValues(JsonShapes shapes)
{
    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);

    /// <summary>Names the first member that differs; null if none does.</summary>
    public static string? FindDifference(JsonShapes shapes, object state, object? copy) =>
        new StoredValues(shapes).Compare(state, copy, MemberLoss.NameOf(state.GetType()));

    private static bool HasSameFields(object value, object copy) => StateGraph.FindOtherValue(
        static field => !StoredMembers.HoldsData(field), value, copy) is null;

    /// <summary>A default <c>ImmutableArray</c> cannot be enumerated.</summary>
    private static bool IsUnset(object value) =>
        value is ValueType && RuntimeHelpers.Equals(value, RuntimeHelpers.GetUninitializedObject(value.GetType()));

    private string? Compare(object? value, object? copy, string at)
    {
        value = value is JValue token && copy is not JToken ? token.Value : value;
        if (RuntimeHelpers.Equals(value, copy))
        {
            return null;
        }

        // A setter may turn null into an empty collection.
        if (value is null || copy is null)
        {
            return copy is IEnumerable items && !items.Cast<object?>().Any() ? null : at;
        }

        var shape = shapes.Of(value.GetType());
        if (shape is not ScalarShape && value is not ValueType && !_seen.Add(value))
        {
            return null;
        }

        var isSame = shape switch
        {
            CollectionShape => shapes.Of(copy.GetType()) is CollectionShape && !IsUnset(value) && !IsUnset(copy),
            _ when value.GetType() != copy.GetType() => false,
            ScalarShape => value.Equals(copy) || (value is byte[] bytes && bytes.AsSpan().SequenceEqual((byte[])copy)),
            _ when value is JToken json => json.ToString() == copy.ToString(),
            ForeignShape foreign => !foreign.IsCompared || HasSameFields(value, copy),
            ObjectShape => true,
        };
        return !isSame ? at : shape switch
        {
            ObjectShape members => CompareMembers(value, copy, members),
            CollectionShape collection => CompareItems(value, copy, collection, at),
            ScalarShape or ForeignShape => null,
        };
    }

    private string? CompareMembers(object value, object copy, ObjectShape shape)
    {
        if (shape.Contract.OnDeserializedCallbacks.Count > 0)
        {
            return null;
        }

        foreach (var member in shape.Members.Where(static one => one.IsCompared))
        {
            var own = member.Get!(value);
            var read = member.Get!(copy);
            var difference = member.Place is { Converter: null, ItemConverter: null }
                ? Compare(own, read, member.Label)
                : (own is null) == (read is null) ? null : member.Label;
            if (difference is not null)
            {
                return difference;
            }
        }

        return null;
    }

    private string? CompareItems(object value, object copy, CollectionShape shape, string at)
    {
        var other = (CollectionShape)shapes.Of(copy.GetType());
        var items = List(value, shape, shape);
        var copies = List(copy, other, shape);
        var comparer = shape.ComparerOf(value);
        if (items.Count != copies.Count
            || (comparer is not null && !CollectionShape.AreAlike(comparer, other.ComparerOf(copy))))
        {
            return at;
        }

        // Only the items of a collection are stored, and not the members of a class that derives from one.
        var fields = GeneratedMembers.LevelsOf(shape.Type)
            .Where(level => !shape.IsOfLibrary && !StateLayout.IsLibrary(level))
            .SelectMany(static level => level.GetFields(GeneratedMembers.Declared)).Where(StoredMembers.HoldsData);
        return items.Zip(copies)
            .Select(pair => Compare(pair.First.Key, pair.Second.Key, at)
                ?? (shape.Item.Converter is null ? Compare(pair.First.Value, pair.Second.Value, at) : null))
            .Concat(fields.Select(field => shape != other ? at : Compare(
                field.GetValue(value),
                field.GetValue(copy),
                $"{MemberLoss.NameOf(shape.Type)}.{GeneratedMembers.NameOf(field)}")))
            .FirstOrDefault(static one => one is not null);
    }

    /// <summary>Returns the items in an order that the original and its copy both have.</summary>
    private static List<KeyValuePair<object?, object?>> List(
        object collection, CollectionShape shape, CollectionShape original)
    {
        var items = shape.Items.List(collection);
        return original.Keys is null && !StateLayout.Of(original.Type).IsUnordered
            ? [.. items]
            : [.. items.OrderBy(static one => StateLayout.SortKey(one.Key ?? one.Value), StringComparer.Ordinal)];
    }
}
