using System.Collections.Immutable;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>An item as the newer build has it. The types below stand in for it, without <c>Note</c>.</summary>
[GenerateSerializer]
internal sealed class NotedClass<TKey>
{
    [Id(0)]
    public TKey Key { get; set; } = default!;

    [Id(1)]
    public int Count { get; set; }

    [Id(2)]
    public int Note { get; set; }
}

[GenerateSerializer]
internal sealed class PlainClass<TKey>
{
    [Id(0)]
    public TKey Key { get; set; } = default!;

    [Id(1)]
    public int Count { get; set; }
}

[GenerateSerializer]
internal sealed record NotedRecord<TKey>(TKey Key, int Count, int Note);

[GenerateSerializer]
internal sealed record PlainRecord<TKey>(TKey Key, int Count);

[GenerateSerializer]
internal record struct NotedStruct<TKey>(TKey Key, int Count, int Note);

[GenerateSerializer]
internal record struct PlainStruct<TKey>(TKey Key, int Count);

[GenerateSerializer]
internal sealed record NotedEntity(int Id, int Count, int Note);

[GenerateSerializer]
internal sealed record PlainEntity(int Id, int Count);

/// <summary>A state with each usual kind of collection.</summary>
[GenerateSerializer]
internal sealed class Shelves<T>
{
    public const int Count = 9;

    [Id(0)]
    public List<T> List { get; set; } = [];

    [Id(1)]
    public T[] Array { get; set; } = [];

    [Id(2)]
    public Queue<T> Queue { get; set; } = [];

    [Id(3)]
    public ImmutableList<T> Immutable { get; set; } = [];

    [Id(4)]
    public ImmutableArray<T> ImmutableArray { get; set; } = [];

    [Id(5)]
    public HashSet<T> Set { get; set; } = [];

    [Id(6)]
    public Dictionary<int, T> Dictionary { get; set; } = [];

    [Id(7)]
    public Dictionary<string, List<List<T>>> Nested { get; set; } = new() { ["a"] = [[]] };

    [Id(8)]
    public ImmutableSortedDictionary<int, T> Sorted { get; set; } = ImmutableSortedDictionary<int, T>.Empty;

    /// <summary>Returns the items of a collection, in its order.</summary>
    public IEnumerable<T> Get(int shelf) => shelf switch
    {
        0 => List,
        1 => Array,
        2 => Queue,
        3 => Immutable,
        4 => ImmutableArray,
        5 => Set,
        6 => Dictionary.Values,
        7 => Nested["a"][0],
        _ => Sorted.Values,
    };

    /// <summary>Changes a collection in place, or replaces it if it cannot change.</summary>
    public void Put(int shelf, List<T> items)
    {
        var pairs = items.Index().Select(one => KeyValuePair.Create(one.Index, one.Item));
        Action[] puts =
        [
            () =>
            {
                List.Clear();
                List.AddRange(items);
            },
            () => Array = [.. items],
            () => Queue = new(items),
            () => Immutable = [.. items],
            () => ImmutableArray = [.. items],
            () => Set = [.. items],
            () => Dictionary = new(pairs),
            () => Nested["a"][0] = [.. items],
            () => Sorted = pairs.ToImmutableSortedDictionary(),
        ];
        puts[shelf]();
    }
}
