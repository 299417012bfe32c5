using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// Walks two states side by side, through all fields, also private ones. Serializers leave out fields without a word,
/// and only a comparison shows it. In doubt, two states differ.
/// </summary>
internal sealed class StateGraph
{
    private const int DepthMax = 200;

    private static readonly ConcurrentDictionary<Type, Layout> Layouts = [];

    private readonly Dictionary<object, object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<Type> _types = [];
    private ObjectFields _ignored = new();
    private bool _collects;

    /// <summary>Returns the application's types that occur in a state.</summary>
    /// <exception cref="InvalidDataException">The state is nested too deeply.</exception>
    public static IReadOnlyCollection<Type> TypesOf(object state)
    {
        var graph = new StateGraph();
        graph.Compare(state, state, state.GetType(), depth: 0);
        return graph._types;
    }

    /// <exception cref="InvalidDataException">They differ. The message names the field.</exception>
    public static void RequireEqual(object state, object? copy, ObjectFields? ignored = null) =>
        new StateGraph { _ignored = ignored ?? new() }.Compare(state, copy, state.GetType(), depth: 0);

    /// <summary>Returns the fields of the left state's objects in which the right one differs.</summary>
    public static ObjectFields FindDifferences(object left, object right)
    {
        var graph = new StateGraph { _collects = true };
        try
        {
            graph.Compare(left, right, left.GetType(), depth: 0);
            return graph._ignored;
        }
        catch (InvalidDataException)
        {
            return new();
        }
    }

    private void Compare(object? left, object? right, MemberInfo place, int depth)
    {
        if (left is null or string or GrainReference || right is null || left.GetType().IsPrimitive)
        {
            Require(Equals(left, right), place);
            return;
        }

        if (depth > DepthMax)
        {
            _collects = false; // This is no difference.
            throw new InvalidDataException($"At {NameOf(place)}, objects are nested deeper than {DepthMax}.");
        }

        var type = left.GetType();
        var layout = Layouts.GetOrAdd(type, Layout.Of);
        Require(type == right.GetType() || layout.IsCollectionExpression, place);
        if ((layout.HasEquals && left.Equals(right)) || WasSeen(left, right, place))
        {
            return;
        }

        _types.UnionWith(layout.OwnTypes);
        foreach (var field in layout.Fields)
        {
            CompareField(left, right, field, depth + 1);
        }

        foreach (var comparer in layout.Comparers)
        {
            Compare(comparer.GetValue(left), comparer.GetValue(right), place, depth + 1);
        }

        if (layout.IsCollection)
        {
            CompareItems((IEnumerable)left, (IEnumerable)right, place, depth + 1);
        }
    }

    private void CompareField(object left, object right, FieldInfo field, int depth)
    {
        try
        {
            if (!_ignored.Contains(left, field))
            {
                Compare(field.GetValue(left), field.GetValue(right), field, depth);
            }
        }
        catch (InvalidDataException)
            when (_collects && left is not ValueType && !Layout.IsLibrary(field.DeclaringType!))
        {
            _ignored.Add(left, field);
        }
    }

    /// <summary>An object that occurs twice must be one object in the copy too, or later events differ.</summary>
    private bool WasSeen(object left, object right, MemberInfo place)
    {
        if (left is ValueType or Array { Length: 0 } || _seen.TryAdd(left, right))
        {
            return false;
        }

        Require(ReferenceEquals(_seen[left], right), place);
        return true;
    }

    private void CompareItems(IEnumerable left, IEnumerable right, MemberInfo place, int depth)
    {
        if (left is byte[] bytes)
        {
            Require(bytes.AsSpan().SequenceEqual((byte[])right), place);
            return;
        }

        using var others = InOrder(right).GetEnumerator();
        foreach (var item in InOrder(left))
        {
            Require(others.MoveNext(), place);
            Compare(item, others.Current, place, depth);
        }

        Require(!others.MoveNext(), place);
    }

    /// <summary>The order of a concurrent dictionary depends on how it has grown.</summary>
    private static IEnumerable<object?> InOrder(IEnumerable items) =>
        items is IDictionary pairs && items.GetType().Namespace == typeof(ConcurrentDictionary<,>).Namespace
            ? pairs.Keys.Cast<object>().OrderBy(key => key.GetHashCode()).SelectMany(key => new[] { key, pairs[key] })
            : items.Cast<object?>();

    private static void Require(bool isEqual, MemberInfo place)
    {
        if (!isEqual)
        {
            throw new InvalidDataException($"{NameOf(place)} is different after serialization.");
        }
    }

    private static string NameOf(MemberInfo place) => place is FieldInfo
        ? $"{place.DeclaringType!.Name}.{place.Name.TrimStart('<').Split('>')[0]}"
        : place.Name;

    /// <summary>How the objects of a type are compared.</summary>
    /// <param name="OwnTypes">The type and its base types, as far as they belong to the application.</param>
    /// <param name="Fields">Those of .NET's collections are left out, because they include spare capacity.</param>
    /// <param name="Comparers">The comparers of a collection.</param>
    /// <param name="IsCollection">True if items are compared.</param>
    /// <param name="IsCollectionExpression">True for the compiler's lists, which come back as other lists.</param>
    /// <param name="HasEquals">True for values such as times and addresses, whose fields may be caches.</param>
    private sealed record Layout(
        Type[] OwnTypes,
        FieldInfo[] Fields,
        PropertyInfo[] Comparers,
        bool IsCollection,
        bool IsCollectionExpression,
        bool HasEquals)
    {
        public static Layout Of(Type type)
        {
            if (type.Name.StartsWith("<>z__ReadOnly", StringComparison.Ordinal))
            {
                return new([], [], [], IsCollection: true, IsCollectionExpression: true, HasEquals: false);
            }

            var levels = new List<Type>();
            for (var level = type; level is not null; level = level.BaseType)
            {
                levels.Add(level);
            }

            var collection = levels.Find(IsLibraryCollection);
            const BindingFlags declared =
                BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
            return new(
                [.. levels.Where(level => !IsLibrary(level)).Select(Definition)],
                [.. levels.TakeWhile(level => level != collection).SelectMany(level => level.GetFields(declared))],
                [.. collection?.GetProperties().Where(one => one.Name is "Comparer" or "KeyComparer") ?? []],
                IsCollection: collection is not null,
                IsCollectionExpression: false,
                HasEquals: IsLibrary(type) && !type.IsGenericType && collection is null);
        }

        public static bool IsLibrary(Type type) =>
            type.IsArray || type.Namespace?.Split('.')[0] is "System" || type.Assembly == typeof(GrainId).Assembly;

        private static Type Definition(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

        private static bool IsLibraryCollection(Type type) => type.IsArray
            || (type.IsClass && type.IsAssignableTo(typeof(IEnumerable))
                && type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true);
    }
}

/// <summary>Fields of single objects, which are told apart by their identity.</summary>
internal sealed class ObjectFields
{
    private readonly Dictionary<object, List<FieldInfo>> _fields = new(ReferenceEqualityComparer.Instance);

    public void Add(object owner, FieldInfo field) =>
        _fields[owner] = [.. _fields.GetValueOrDefault(owner) ?? [], field];

    public bool Contains(object owner, FieldInfo field) => _fields.GetValueOrDefault(owner)?.Contains(field) == true;
}
