using System.Collections;
using System.Reflection;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace CasPaxos.Orleans.Storage;

/// <summary>A list, a set or a dictionary.</summary>
internal sealed class CollectionShape : JsonShape
{
    /// <summary>The comparers that a payload can name.</summary>
    private static readonly Dictionary<string, object> Comparers = new()
    {
        [nameof(StringComparer.Ordinal)] = StringComparer.Ordinal,
        [nameof(StringComparer.OrdinalIgnoreCase)] = StringComparer.OrdinalIgnoreCase,
        [nameof(StringComparer.InvariantCulture)] = StringComparer.InvariantCulture,
        [nameof(StringComparer.InvariantCultureIgnoreCase)] = StringComparer.InvariantCultureIgnoreCase,
    };

    private readonly JsonShapes _shapes;
    private readonly Type _created;
    private readonly PropertyInfo? _comparer;
    private readonly object? _usualComparer;
    private readonly Lazy<bool> _isReadByOrleans;
    private readonly Lazy<bool> _takesId;

    private CollectionShape(JsonContainerContract contract, Type? key, Type item, JsonShapes shapes)
        : base(contract.UnderlyingType, shapes)
    {
        _shapes = shapes;
        _created = contract.CreatedType;
        Keys = key is null ? null : new(key, shapes);
        Item = new(item, shapes)
        {
            OwnConverter = contract.ItemConverter,
            Names = contract.ItemTypeNameHandling ?? TypeNameHandling.All,
        };
        Items = CollectionItems.Of(Type, key, item);
        IsOfLibrary = StateLayout.IsLibrary(Type) || Type.Name.StartsWith('<');
        _isReadByOrleans = new(() => shapes.CanOrleansRead(key is null ? "[]" : "{}", Type));
        _takesId = new(() => shapes.CanOrleansRead(
            key is null ? """{"$id":"1","$values":[]}""" : """{"$id":"1"}""", Type));
        _comparer = Array.Find(Type.GetProperties(), static one => one.Name is "Comparer" or "KeyComparer");
        if (_comparer?.PropertyType is { IsInterface: true, GenericTypeArguments: [var compared] } kind)
        {
            var usual = kind.Name == typeof(IComparer<>).Name ? typeof(Comparer<>) : typeof(EqualityComparer<>);
            _usualComparer = usual.MakeGenericType(compared).GetProperty("Default")!.GetValue(null);
        }
    }

    /// <summary>Null unless it is a dictionary.</summary>
    public KeyText? Keys { get; }

    /// <summary>The place of an item, or of a dictionary's value.</summary>
    public JsonPlace Item { get; }

    public CollectionItems Items { get; }

    /// <summary>True if .NET or the compiler has chosen the class, so that another one may stand in for it.</summary>
    public bool IsOfLibrary { get; }

    public bool IsReadByOrleans => _isReadByOrleans.Value;

    /// <summary>Orleans refuses an <c>$id</c> in a collection that it cannot fill item by item.</summary>
    public bool TakesId => _takesId.Value;

    /// <returns>Null for a collection whose items have no type.</returns>
    public static CollectionShape? Describe(JsonContainerContract contract, JsonShapes shapes) => contract switch
    {
        JsonArrayContract { CollectionItemType: { } item } => new(contract, key: null, item, shapes),
        JsonDictionaryContract { DictionaryKeyType: { } key, DictionaryValueType: { } value } =>
            new(contract, key, value, shapes),
        _ => null,
    };

    /// <returns>Null for the default comparer.</returns>
    public static object? FindComparer(string name) => Comparers.GetValueOrDefault(name);

    /// <returns>Null for a comparer that a payload cannot name.</returns>
    public static string? NameOf(object? comparer) =>
        comparer is null ? "Default" : Comparers.FirstOrDefault(one => one.Value.Equals(comparer)).Key;

    /// <summary>A comparer of the application is known only by its class.</summary>
    public static bool AreAlike(object? comparer, object? other) => Equals(comparer, other)
        || (comparer is not StringComparer && comparer?.GetType() == other?.GetType());

    /// <returns>Null for the default comparer, and for one that acts like it.</returns>
    public object? ComparerOf(object collection)
    {
        var comparer = _usualComparer is null ? null : _comparer!.GetValue(collection);
        var isOrdinal = ReferenceEquals(comparer, StringComparer.Ordinal) && _usualComparer is IEqualityComparer;
        return isOrdinal || ReferenceEquals(comparer, _usualComparer) ? null : comparer;
    }

    /// <summary>Returns the comparer of a member's initial collection; null for the default.</summary>
    public object? InitialComparerOf(JsonMember? member) =>
        member?.Initial is { } initial && initial.GetType() == Type ? ComparerOf(initial) : null;

    /// <summary>Returns an ordinary collection that can hold the same items in a member; null for none.</summary>
    public CollectionShape? StandInFor(Type declared)
    {
        var fitting = Array.Find([.. Items.StandIns, _created], one => !one.IsAbstract && one.IsAssignableTo(declared));
        return fitting is not null && _shapes.Of(fitting) is CollectionShape { Items.CanCreate: true } shape
            ? shape
            : null;
    }
}
