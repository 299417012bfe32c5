using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Storage;
using Newtonsoft.Json.Linq;

namespace CasPaxos.Orleans;

/// <summary>How <see cref="StateGraph"/> compares the objects of a type.</summary>
internal sealed class StateLayout
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private const int SortDepth = 4;

    private static readonly ConcurrentDictionary<Type, StateLayout> Layouts = [];
    private static readonly ConcurrentDictionary<Assembly, bool> OfOrleans = [];
    private static readonly ConcurrentDictionary<FieldInfo, bool> DeclaredFields = [];

    private static readonly Type[] Slices =
        [typeof(Memory<>), typeof(ReadOnlyMemory<>), typeof(ArraySegment<>), typeof(ImmutableArray<>)];

    /// <summary>Their order depends on how they have grown, or on hash codes of objects, which a copy lacks.</summary>
    private static readonly Type[] Unordered =
    [
        typeof(Hashtable), typeof(ConcurrentDictionary<,>), typeof(ConcurrentBag<>), typeof(ImmutableHashSet<>),
        typeof(ImmutableDictionary<,>),
    ];

    private readonly Type _type;
    private readonly PropertyInfo? _comparer;
    private readonly bool _isCollectionExpression;
    private readonly bool _isSlice;
    private readonly bool _isList;
    private readonly bool _hasEquals;

    private StateLayout(Type type)
    {
        var levels = new List<Type>();
        for (var level = type; level is not null; level = level.BaseType)
        {
            levels.Add(level);
        }

        _type = type;
        _isCollectionExpression = type.Name.StartsWith("<>z__ReadOnly", StringComparison.Ordinal);
        _isSlice = Slices.Contains(Definition(type));
        var collection = _isCollectionExpression || _isSlice ? type : levels.Find(IsLibraryCollection);
        IsUnordered = collection is not null && Unordered.Contains(Definition(collection));
        _isList = collection == type && type.IsAssignableTo(typeof(IList));
        _comparer = collection?.GetProperties().FirstOrDefault(static one => one.Name is "Comparer" or "KeyComparer");
        _hasEquals = collection is null && !type.IsGenericType && (IsLibrary(type) || IsOrleansValue(type));
        OwnTypes = _isCollectionExpression ? [] : [.. levels.Where(level => !IsLibrary(level)).Select(Definition)];
        Fields = [.. levels.TakeWhile(level => level != collection).SelectMany(level => level.GetFields(Declared))];
        ItemType = collection is null ? null : FindItemType(collection);
        IsImmutable = type.IsDefined(typeof(ImmutableAttribute), inherit: false)
            || (Array.TrueForAll(Fields, static field => field.IsInitOnly) && (collection is null
                || _isCollectionExpression || collection.Namespace == typeof(ImmutableArray).Namespace));
    }

    /// <summary>The type and its base types, as far as they belong to the application.</summary>
    public Type[] OwnTypes { get; }

    /// <summary>Those of .NET's collections are left out, because they include spare capacity.</summary>
    public FieldInfo[] Fields { get; }

    /// <summary>Null unless the type is one of .NET's collections, or derives from one.</summary>
    public Type? ItemType { get; }

    /// <summary>True if an object cannot change, although the objects that it refers to may.</summary>
    public bool IsImmutable { get; }

    /// <summary>True if a copy may list the same items in another order.</summary>
    public bool IsUnordered { get; }

    public static StateLayout Of(Type type) => Layouts.GetOrAdd(type, static type => new(type));

    public static bool IsLibrary(Type type) =>
        type.IsArray || type.Namespace?.Split('.')[0] is "System" || type.Assembly == typeof(GrainId).Assembly;

    /// <summary>True for a class that the application cannot change, such as the state of a stream's topic.</summary>
    public static bool IsOfOrleans(Type type) => OfOrleans.GetOrAdd(type.Assembly, static assembly =>
        assembly.GetName().Name?.StartsWith("Orleans.", StringComparison.Ordinal) == true
        && ProductOf(assembly) == ProductOf(typeof(GrainId).Assembly));

    /// <summary>True if a field is public, or is meant to be stored.</summary>
    public static bool IsDeclared(FieldInfo field) => DeclaredFields.GetOrAdd(field, static field =>
        field.IsPublic || IsLibrary(field.DeclaringType!) || field.DeclaringType!.GetMembers(Declared)
            .Where(member => GeneratedMembers.NameOf(member) == GeneratedMembers.NameOf(field))
            .Any(static member => member is PropertyInfo { GetMethod.IsPublic: true } || member.CustomAttributes.Any(
                static one => one.AttributeType.Name
                    is nameof(IdAttribute) or "JsonPropertyAttribute" or "JsonIncludeAttribute")));

    /// <summary>True if a copy may have the other type. Behind an interface, any of .NET's lists will do.</summary>
    public bool MayBecome(StateLayout other, Type declared) => _type == other._type
        || (other._isList && (_isCollectionExpression || (_isList && declared.IsInterface)))
        || (_type.IsAssignableTo(typeof(JsonNode)) && other._type.IsAssignableTo(typeof(JsonNode)));

    /// <summary>Compares values such as times and addresses, whose fields may be caches.</summary>
    /// <returns>Null if the fields and items must decide.</returns>
    public bool? AreEqualValues(object left, object right) => (left, right) switch
    {
        (Enum, _) => left.Equals(right),

        // Equals ignores the kind, the offset, and the user and fragment.
        (DateTime one, DateTime other) => one == other && one.Kind == other.Kind,
        (DateTimeOffset one, DateTimeOffset other) => one.EqualsExact(other),
        (Uri one, Uri other) => TextOf(one) == TextOf(other),
        (JsonElement { ValueKind: not JsonValueKind.Undefined } one, JsonElement other) =>
            other.ValueKind != JsonValueKind.Undefined && JsonElement.DeepEquals(one, other),
        (JsonNode one, JsonNode other) => JsonNode.DeepEquals(one, other),
        (JToken one, JToken other) => JToken.DeepEquals(one, other),
        _ => _hasEquals && left.Equals(right) ? true : null,
    };

    /// <summary>Returns what decides whether two keys are the same; null for the default.</summary>
    public object? ComparerOf(object collection) =>
        _comparer?.GetValue(collection) is { } comparer && !ReferenceEquals(comparer, EqualityComparer<string>.Default)
        && !(ReferenceEquals(comparer, StringComparer.Ordinal)
            && _comparer.PropertyType == typeof(IEqualityComparer<string>))
            ? comparer
            : null;

    /// <summary>Returns the items, in an order that a copy has too; null for a default array.</summary>
    public IEnumerable? ItemsOf(object collection)
    {
        if (!_isSlice)
        {
            var items = (IEnumerable)collection;
            return IsUnordered ? items.Cast<object?>().OrderBy(SortKey, StringComparer.Ordinal) : items;
        }

        return collection is IEnumerable slice
            ? collection.Equals(Activator.CreateInstance(_type)) ? null : slice
            : (IEnumerable)_type.GetMethod(nameof(Memory<>.ToArray))!.Invoke(collection, null)!;
    }

    /// <summary>Returns a text that an item and its copy both have.</summary>
    public static string SortKey(object? item) => SortKey(item, SortDepth);

    /// <summary>A key comes before its value, so it decides. Items with the same text keep their order.</summary>
    private static string SortKey(object? item, int depth)
    {
        if (item is null || depth == 0)
        {
            return "";
        }

        var layout = Of(item.GetType());
        return item is string or Enum or GrainReference || (item is ValueType && layout._hasEquals
            && item is not DictionaryEntry)
            ? $"{item.GetHashCode()}:{item}"
            : string.Join('|', layout.Fields.Select(field => SortKey(field.GetValue(item), depth - 1)));
    }

    private static string? ProductOf(Assembly assembly) =>
        assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product;

    private static string TextOf(Uri uri) => uri.IsAbsoluteUri ? uri.AbsoluteUri : uri.OriginalString;

    private static Type Definition(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    private static Type FindItemType(Type collection) =>
        Array.Find(collection.GetInterfaces(), static one => Definition(one) == typeof(IEnumerable<>))
            ?.GenericTypeArguments[0] ?? typeof(object);

    /// <summary>Such as the id of a stream.</summary>
    private static bool IsOrleansValue(Type type) =>
        type.IsValueType && type.Assembly.GetName().Name == "Orleans.Streaming";

    private static bool IsLibraryCollection(Type type) => type.IsArray
        || (type.IsClass && type.IsAssignableTo(typeof(IEnumerable))
            && type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true);
}
