namespace CasPaxos.Orleans.Storage;

/// <summary>How Orleans' codec of a collection lays out its items.</summary>
/// <param name="ItemId">The id that all items share. The count has the id before it.</param>
/// <param name="Arity">2 for a dictionary, otherwise 1.</param>
/// <param name="IsWrapped">True if the items are in another collection, which is the field 0 of this one.</param>
/// <param name="IsSet">True if it does not keep duplicates.</param>
/// <param name="IsGrid">True for an array with several dimensions. It has their lengths in place of a count.</param>
internal readonly record struct WireCollection(
    int ItemId, int Arity = 1, bool IsWrapped = false, bool IsSet = false, bool IsGrid = false)
{
    public const string List = "List`1", Set = "HashSet`1", Dictionary = "Dictionary`2";

    /// <summary>Format 1 of shapes has one sign for lists, hash sets and immutable arrays.</summary>
    public const string AnyList = "Items`1";

    /// <summary>The codecs of interfaces write no higher count.</summary>
    private const int CountHintMax = 16 * 1024;

    /// <summary>Gives one name to the collections that have the same layout.</summary>
    public static string CommonName(string name) => name switch
    {
        "Queue`1" or "Stack`1" or "Collection`1" or "Memory`1" or "ReadOnlyMemory`1" or "ArraySegment`1"
            or "IEnumerable`1" or "ICollection`1" or "IList`1" or "IReadOnlyCollection`1" or "IReadOnlyList`1"
            or "EnumerableCodec`1" or "CollectionInterfaceCodec`1" or "ListInterfaceCodec`1"
            or "ReadOnlyCollectionInterfaceCodec`1" or "ReadOnlyListInterfaceCodec`1" => List,
        "ISet`1" or "IReadOnlySet`1" or "SetInterfaceCodec`1" or "ReadOnlySetInterfaceCodec`1" => Set,
        "IDictionary`2" or "IReadOnlyDictionary`2" or "DictionaryInterfaceCodec`2"
            or "ReadOnlyDictionaryInterfaceCodec`2" => Dictionary,
        _ => name,
    };

    public static WireCollection? Find(string name) => CommonName(name) switch
    {
        List or AnyList => new(ItemId: 1),
        Set => new(ItemId: 2, IsSet: true),
        Dictionary => new(ItemId: 2, Arity: 2),
        "ImmutableArray`1" or "ImmutableList`1" or "ImmutableQueue`1" or "ImmutableStack`1" or "ConcurrentQueue`1"
            or "ReadOnlyCollection`1" or "ArrayList" => new(ItemId: 1, IsWrapped: true),
        "SortedSet`1" or "ImmutableHashSet`1" or "ImmutableSortedSet`1" or "FrozenSet`1" =>
            new(ItemId: 1, IsWrapped: true, IsSet: true),
        "ConcurrentDictionary`2" or "ImmutableDictionary`2" or "ReadOnlyDictionary`2" =>
            new(ItemId: 2, Arity: 2, IsWrapped: true),
        "SortedDictionary`2" or "SortedList`2" or "ImmutableSortedDictionary`2" or "FrozenDictionary`2" =>
            new(ItemId: 1, Arity: 2, IsWrapped: true),
        [.., ',', ']'] => new(ItemId: 1, IsGrid: true),
        _ => null,
    };

    /// <summary>Does the same as <see cref="TryList"/> for a type of a stored shape.</summary>
    public static List<WireField>? TryListStored(ShapeType type, List<WireField> fields) => type.Name == AnyList
        ? Find(List)?.TryList(fields) ?? Find(Set)?.TryList(fields) ?? Find("ImmutableArray`1")?.TryList(fields)
        : Find(type.Name)?.TryList(fields);

    /// <summary>Returns the items, or keys and values in turn; null if the fields have another layout.</summary>
    public List<WireField>? TryList(List<WireField> fields)
    {
        if (IsWrapped)
        {
            return fields switch
            {
                [{ Id: 0, IsNull: true }, ..] => [],
                [{ Id: 0, Content.Groups: [var inner] }, ..] => (this with { IsWrapped = false }).TryList(inner),
                _ => null,
            };
        }

        var id = ItemId;
        var hasComparer = id == 2 && fields is [{ Id: 0, Type: not null }, ..];
        if (fields[(hasComparer ? 1 : 0)..] is not [var count, .. var items])
        {
            return [];
        }

        if (count.Id != id - 1 || items.Exists(one => one.Id != id))
        {
            return null;
        }

        var flat = this is { ItemId: 1, Arity: 2 } ? SplitPairs(items) : items;
        return flat is not null && IsCount(count, flat.Count) ? flat : null;
    }

    private static List<WireField>? SplitPairs(List<WireField> pairs) =>
        pairs.TrueForAll(static one => one.Groups is [[{ Id: 0 }, { Id: 1 }]])
            ? [.. pairs.SelectMany(static one => one.Groups[0])]
            : null;

    private bool IsCount(WireField count, int fields) => IsGrid
        ? count.Kind == WireKind.Fields
        : count.Kind is WireKind.Number or WireKind.Fixed32 && fields % Arity == 0
            && (count.Number == (ulong)(fields / Arity) || (count.Number == CountHintMax && fields > CountHintMax));
}
