using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans;

/// <summary>
/// Walks two states side by side, through all fields, also private ones. Serializers leave out fields without a word,
/// and only a comparison shows it. In doubt, two states differ.
/// </summary>
internal sealed class StateGraph
{
    /// <summary>Serializers need more stack for each level than this walk.</summary>
    private const int SerializedDepthMax = 200;

    private readonly Dictionary<object, object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<Type> _types = [];
    private ObjectFields _ignored = new();
    private int _depthMax = int.MaxValue;
    private bool _collects;
    private bool _onlyValues;
    private Predicate<FieldInfo>? _skips;

    /// <summary>Returns the application's types that occur in a state.</summary>
    /// <exception cref="InvalidDataException">The state is nested too deeply.</exception>
    public static IReadOnlyCollection<Type> TypesOf(object state)
    {
        var graph = new StateGraph { _depthMax = SerializedDepthMax };
        graph.Compare(state, state, Site.Of(state));
        return graph._types;
    }

    /// <summary>Returns the objects and collections of a state, without values such as texts and times.</summary>
    /// <exception cref="InvalidDataException">The state is nested too deeply.</exception>
    public static IReadOnlyCollection<object> ObjectsOf(object state)
    {
        var graph = new StateGraph { _collects = true };
        graph.Compare(state, state, Site.Of(state));
        return graph._seen.Keys;
    }

    /// <summary>Returns a sentence that names the first field in which a copy differs; null if there is none.</summary>
    /// <exception cref="InvalidDataException">The state is nested too deeply.</exception>
    public static string? FindDifference(object state, object? copy, ObjectFields? ignored = null) =>
        new StateGraph { _ignored = ignored ?? new() }.Describe(state, copy);

    /// <summary>
    /// Does the same, but enters neither some fields nor an object that both states have, such as a service.
    /// </summary>
    public static string? FindDifferenceOutside(Predicate<FieldInfo> skipped, object state, object? copy) =>
        new StateGraph { _skips = skipped }.Describe(state, copy);

    /// <summary>
    /// Does the same, but only values count: not whether objects are shared, the comparers of collections, the width of
    /// a boxed number, or that a missing text or collection has become an empty one.
    /// </summary>
    /// <returns>The field with the first difference, or else the type of the state; null if there is none.</returns>
    public static MemberInfo? FindOtherValue(Predicate<FieldInfo> skipped, object state, object? copy) =>
        new StateGraph { _skips = skipped, _onlyValues = true }.Compare(state, copy, Site.Of(state));

    /// <exception cref="InvalidDataException">They differ. The message names the field.</exception>
    public static void RequireEqual(object state, object? copy, ObjectFields? ignored = null)
    {
        if (FindDifference(state, copy, ignored) is { } difference)
        {
            throw new InvalidDataException(difference);
        }
    }

    /// <summary>Returns the fields of the left state's objects in which the right one differs.</summary>
    public static ObjectFields FindDifferences(object left, object? right)
    {
        var graph = new StateGraph { _collects = true };
        try
        {
            return graph.Compare(left, right, Site.Of(left)) is null ? graph._ignored : new();
        }
        catch (InvalidDataException)
        {
            return new();
        }
    }

    private string? Describe(object state, object? copy) => Compare(state, copy, Site.Of(state)) is { } member
        ? $"{NameOf(member)} is different after serialization."
        : null;

    /// <returns>The field or type with the first difference; null if there is none.</returns>
    private MemberInfo? Compare(object? left, object? right, Site site)
    {
        if (left is null or string or GrainReference || right is null || left.GetType().IsPrimitive)
        {
            return Equals(left, right) || (_onlyValues && AreAlike(left, right)) ? null : site.Member;
        }

        if (site.Depth > _depthMax || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new InvalidDataException(
                $"At {NameOf(site.Member)}, objects are nested deeper than {site.Depth - 1}.");
        }

        var (layout, other) = (StateLayout.Of(left.GetType()), StateLayout.Of(right.GetType()));
        if (!layout.MayBecome(other, site.Declared))
        {
            return site.Member;
        }

        _types.UnionWith(layout.OwnTypes);
        if (layout.AreEqualValues(left, right) is { } areEqual)
        {
            return areEqual ? null : site.Member;
        }

        if (left is not (ValueType or Array { Length: 0 }) && !_seen.TryAdd(left, right))
        {
            if (ReferenceEquals(_seen[left], right))
            {
                return null;
            }

            // A change of an object that occurs twice shows in both places, so the copy must have one object too.
            if (!layout.IsImmutable && !_onlyValues)
            {
                return site.Member;
            }

            _seen[left] = right;
        }

        return CompareFields(left, right, layout, site) ?? CompareItems(left, right, layout, other, site);
    }

    private MemberInfo? CompareFields(object left, object right, StateLayout layout, Site site)
    {
        foreach (var field in layout.Fields)
        {
            if (_skips is not null && (_skips(field) || ReferenceEquals(field.GetValue(left), field.GetValue(right))))
            {
                continue;
            }

            var (isOwn, value) = (!StateLayout.IsLibrary(field.DeclaringType!), field.GetValue(left));
            var inner = new Site(isOwn ? field : site.Member, field.FieldType, site.Depth + 1);
            if (_ignored.Excuses(left, field, value) || Compare(value, field.GetValue(right), inner) is not { } member)
            {
                continue;
            }

            if (!_collects || left is ValueType || !isOwn)
            {
                return member;
            }

            _ignored.Add(left, field);
        }

        return null;
    }

    private MemberInfo? CompareItems(object left, object right, StateLayout layout, StateLayout other, Site site)
    {
        if (layout.ItemType is not { } itemType)
        {
            return null;
        }

        var inner = new Site(site.Member, itemType, site.Depth + 1);
        if (!_onlyValues && Compare(layout.ComparerOf(left), other.ComparerOf(right), inner) is not null)
        {
            return site.Member;
        }

        var (items, others) = (layout.ItemsOf(left), other.ItemsOf(right));
        return (items, others) switch
        {
            (null, _) or (_, null) => items == others ? null : site.Member,
            (byte[] bytes, byte[] copied) => bytes.AsSpan().SequenceEqual(copied) ? null : site.Member,
            _ => CompareInOrder(items, others, inner),
        };
    }

    private MemberInfo? CompareInOrder(IEnumerable left, IEnumerable right, Site site)
    {
        using var others = right.Cast<object?>().GetEnumerator();
        foreach (var item in left)
        {
            if ((others.MoveNext() ? Compare(item, others.Current, site) : site.Member) is { } member)
            {
                return member;
            }
        }

        return others.MoveNext() ? site.Member : null;
    }

    private static bool AreAlike(object? left, object? right) => (left, right) switch
    {
        (null, IEnumerable items) => (items is string || StateLayout.Of(items.GetType()).ItemsOf(items) is not null)
            && !items.Cast<object?>().Any(),
        (IFormattable one, IFormattable other and (long or double)) =>
            one.ToString(null, CultureInfo.InvariantCulture) == other.ToString(null, CultureInfo.InvariantCulture),
        _ => false,
    };

    private static string NameOf(MemberInfo site) => site is FieldInfo
        ? $"{site.DeclaringType!.Name}.{site.Name.TrimStart('<').Split('>')[0]}"
        : site.Name;

    /// <summary>Where a value is.</summary>
    /// <param name="Member">The application's innermost field around it, or else the type of the state.</param>
    /// <param name="Declared">The type as which the application sees it.</param>
    /// <param name="Depth">The number of objects around it.</param>
    private readonly record struct Site(MemberInfo Member, Type Declared, int Depth)
    {
        public static Site Of(object state) => new(state.GetType(), state.GetType(), Depth: 0);
    }
}

/// <summary>Fields of single objects, which are told apart by their identity.</summary>
internal sealed class ObjectFields
{
    private readonly Dictionary<object, List<FieldInfo>> _fields = new(ReferenceEqualityComparer.Instance);

    /// <summary>
    /// True to include private fields that are null because no constructor has run. That is how Orleans' serializer
    /// creates a type that has no constructor without parameters.
    /// </summary>
    public bool HasUninitialized { get; set; }

    public void Add(object owner, FieldInfo field) =>
        _fields[owner] = [.. _fields.GetValueOrDefault(owner) ?? [], field];

    public bool Excuses(object owner, FieldInfo field, object? value) =>
        _fields.GetValueOrDefault(owner)?.Contains(field) == true
        || (HasUninitialized && value is null && owner is not ValueType
            && field is { IsPrivate: true, IsInitOnly: true }
            && !field.Name.StartsWith('<') && !field.IsDefined(typeof(IdAttribute))
            && !StateLayout.IsLibrary(field.DeclaringType!) && owner.GetType().GetConstructor(Type.EmptyTypes) is null);
}
