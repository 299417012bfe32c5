using System.Collections;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>The comparison finds every changed value, names its field, and objects to nothing else.</summary>
public sealed class StateGraphTests
{
    private const int Seeds = 300;

    [Fact]
    public void A_random_state_equals_its_copy() => Assert.All(Enumerable.Range(0, Seeds), static seed =>
    {
        var state = new RandomStates(seed).Make();

        StateGraph.RequireEqual(state, Serializers.Binary.Deserialize<Part>(Serializers.Binary.Serialize(state)));
    });

    [Fact]
    public void The_smallest_change_of_a_random_state_is_named() => Assert.All(Enumerable.Range(0, Seeds), seed =>
    {
        var maker = new RandomStates(seed);
        var state = maker.Make();
        var changed = new Random(seed).Next(maker.Fields.Count);

        var difference = StateGraph.FindDifference(state, new RandomStates(seed, changed).Make());

        Assert.Equal($"{maker.Fields[changed]} is different after serialization.", difference);
    });

    [Fact]
    public void A_random_state_may_move_to_JSON_exactly_if_its_private_fields_are_unused()
    {
        var toJson = new SerializerChange(Serializers.Binary, Serializers.Json(), Serializers.Binary);
        var jsonToJson = new SerializerChange(Serializers.Json(), Serializers.Json(), Serializers.Binary);

        Assert.All(Enumerable.Range(0, Seeds), seed =>
        {
            var maker = new RandomStates(seed);
            var state = maker.Make();

            Assert.Equal(
                maker.HasHidden ? "Part._hidden is different after serialization." : null, toJson.FindLoss(state));
            Assert.Null(jsonToJson.FindLoss(state));
        });
    }

    [Fact]
    public void Another_form_of_the_same_data_is_no_difference()
    {
        var (shared, keys) = (new Fixed(1), Enumerable.Range(0, 50).ToList());
        var bytes = ImmutableArray.Create<byte>(1);
        (object, object)[] pairs =
        [
            (1m, 1.00m),
            (double.NaN, double.NaN),
            (new Holder<IReadOnlyList<int>>(new int[1]), new Holder<IReadOnlyList<int>>(new List<int> { 0 })),
            (new HashSet<string>(StringComparer.Ordinal) { "a" }, new HashSet<string> { "a" }),
            (new[] { shared, shared }, new Fixed[] { new(1), new(1) }),
            ((bytes, bytes), (ImmutableArray.Create<byte>(1), ImmutableArray.Create<byte>(1))),
            (default(ImmutableArray<int>), default(ImmutableArray<int>)),
            (new ReadOnlyMemory<byte>([1, 2, 3], 1, 1), new ReadOnlyMemory<byte>([2])),
            (Sets(), Sets()),
            (new Hashtable(keys.ToDictionary(static key => key * 7)), Grown()),
            (JsonElement.Parse("{\"a\": 1}"), JsonElement.Parse("{\"a\":1}")),
            (JsonNode.Parse("[1]")!, new JsonArray(1)),
            (Chain(300), Chain(300)),
        ];

        Assert.All(pairs, static pair => Assert.Null(StateGraph.FindDifference(pair.Item1, pair.Item2)));

        ImmutableHashSet<Fixed> Sets() => [.. keys.Select(static key => new Fixed(key))];

        Hashtable Grown()
        {
            var table = new Hashtable(1000);
            keys.ForEach(key => table[key * 7] = key);
            return table;
        }
    }

    [Fact]
    public void What_Equals_or_the_items_do_not_show_is_a_difference()
    {
        var shared = new List<int>();
        (object, object)[] pairs =
        [
            (new Uri("http://a/#one"), new Uri("http://a/#two")),
            (new Holder<object>(1), new Holder<object>(1L)),
            (new Holder<object>(new int[1]), new Holder<object>(new List<int> { 0 })),
            (new Holder<Part>(new SpecialPart()), new Holder<Part>(new Part())),
            (new HashSet<string>(StringComparer.OrdinalIgnoreCase), new HashSet<string>()),
            (new[] { shared, shared }, new List<int>[] { [], [] }),
            (new Stack<int>([1, 2]), new Stack<int>([2, 1])),
            (default(ImmutableArray<int>), ImmutableArray<int>.Empty),
            (JsonElement.Parse("1"), JsonElement.Parse("2")),
        ];

        Assert.All(pairs, static pair => Assert.NotNull(StateGraph.FindDifference(pair.Item1, pair.Item2)));
    }

    [Fact]
    public void A_state_that_is_too_deep_for_the_stack_is_refused() =>
        Assert.Throws<InvalidDataException>(() => StateGraph.FindDifference(Chain(200_000), Chain(200_000)));

    [Fact]
    public void A_field_is_excused_only_in_the_objects_in_which_two_reads_differ()
    {
        Fixed[] first = [new(1), new(2)];
        var unstored = StateGraph.FindDifferences(first, new Fixed[] { new(9), new(2) });

        StateGraph.RequireEqual(first[0], new Fixed(0), unstored);
        Assert.Throws<InvalidDataException>(() => StateGraph.RequireEqual(first[1], new Fixed(0), unstored));
    }

    private static object Chain(int length) =>
        Enumerable.Range(0, length).Aggregate<int, object>("end", static (inner, _) => new Holder<object>(inner));

    /// <summary>Immutable, and with the hash code of its identity.</summary>
    private sealed class Fixed(int number)
    {
        public int Number { get; } = number;
    }

    private sealed record Holder<T>(T Value);
}
