using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace CasPaxos.Registers.Tests;

/// <summary>A written value can be read again, or the write fails and says why. Nothing is lost silently.</summary>
public sealed class JsonRegisterSerializerTests
{
    [Fact]
    public void Tuples_fields_and_records_come_back()
    {
        AssertComesBack((1, "one"));
        AssertComesBack((1, 2, 3, 4, 5, 6, 7, 8, 9));
        AssertComesBack(new Vector3(1, 2, 3));
        AssertComesBack(new KeyValuePair<string, int>("a", 1));
        AssertComesBack(Tuple.Create(1, "one"));
        AssertComesBack(new Order("ada", new Price(7, "EUR")) { Note = "soon" });
        AssertComesBack<Shape>(new Circle(3));
        AssertComesBack(new WithReadOnlyField(4));
        AssertComesBack(7);
        AssertComesBack<string?>(null);
        AssertComesBack(new Version(1, 2));
        AssertComesBack(DateTimeOffset.UnixEpoch);
        Assert.Equal([1, 2], Copy(new List<int> { 1, 2 }));
        Assert.Equal("seven", Copy(new Dictionary<int, string> { [7] = "seven" })[7]);
        Assert.Equal(6, Copy(new Computed { Items = 2, Price = 3 }).Total);
        Assert.Equal(1, Copy(new Forgetful { Kept = 1, Left = 2 }).Kept);
        Assert.NotNull(Copy(new Empty()));
    }

    [Fact]
    public void What_would_be_lost_is_refused_with_the_name_of_the_member()
    {
        AssertRefused(new PrivateSetter(), "Number");
        AssertRefused(new ReadOnlyList { Names = { "ada" } }, "Names");
        AssertRefused(new Encapsulated(), "state that cannot be set");
        AssertRefused(new BigInteger(7), "BigInteger");
        AssertRefused(new NamedList { Name = "ada" }, "Name");
        AssertRefused<List<PrivateSetter>>([new()], "Number"); // However deep it is.
    }

    [Fact]
    public void A_derived_value_is_refused_where_it_would_come_back_as_its_base()
    {
        Assert.Equal("Rex", Copy(new Animal("Rex")).Name);
        AssertRefused<Animal>(new Dog("Rex", 3), "JsonDerivedType");
        AssertRefused<Animal[]>([new Animal("Tom"), new Dog("Rex", 3)], "Dog");
        AssertRefused(new Dictionary<string, Animal> { ["a"] = new Dog("Rex", 3) }, "Dog");
        AssertRefused<IAnimal>(new Animal("Tom"), "IAnimal");
    }

    [Fact]
    public void Options_of_the_application_are_held_to_the_same()
    {
        var lossy = new JsonRegisterSerializer<(int, int)>(new JsonSerializerOptions());
        var kept = new JsonRegisterSerializer<(int, int)>(new JsonSerializerOptions { IncludeFields = true });
        var populated = new JsonRegisterSerializer<ReadOnlyList>(new JsonSerializerOptions
        {
            PreferredObjectCreationHandling = JsonObjectCreationHandling.Populate,
        });

        var refusal = Assert.Throws<NotSupportedException>(() => lossy.Serialize((1, 2)));

        Assert.Contains("IncludeFields", refusal.Message, StringComparison.Ordinal);
        Assert.Equal((1, 2), kept.Deserialize(kept.Serialize((1, 2))));
        Assert.Equal(["ada"], populated.Deserialize(populated.Serialize(new() { Names = { "ada" } })).Names);
    }

    /// <summary>Another order would give the stored commands of a state machine another meaning.</summary>
    [Fact]
    public void A_stack_is_read_in_the_order_of_every_release() =>
        Assert.Equal(1, new JsonRegisterSerializer<Stack<int>>().Deserialize("[2,1]"u8.ToArray()).Peek());

    [Fact]
    public void A_stack_of_any_kind_comes_back_in_its_order_at_any_depth()
    {
        int[] pushed = [1, 2, 3];
        IEnumerable<int> popped = [3, 2, 1];
        var own = new JsonRegisterSerializer<Stack<int>>(new() { ReferenceHandler = ReferenceHandler.Preserve });
        var nested = new Dictionary<string, Stack<Stack<int>>> { ["a"] = new([new([9]), new(pushed)]) };

        Assert.Equal(popped, Copy(new Stack<int>(pushed)));
        Assert.Equal(popped, Copy(new ConcurrentStack<int>(pushed)));
        Assert.Equal(popped, Copy(ImmutableStack.Create(pushed)));
        Assert.Equal(popped, Copy<IImmutableStack<int>>(ImmutableStack.Create(pushed)));
        Assert.Equal(popped, Copy<IEnumerable<int>>(new Stack<int>(pushed)));
        Assert.Equal(popped, Copy((1, nested)).Item2["a"].Peek());
        Assert.Equal(popped, own.Deserialize(own.Serialize(new(pushed))));
    }

    [Fact]
    public void A_stack_is_not_stored_reversed_if_the_copy_of_its_owner_cannot_be_written()
    {
        var own = new JsonRegisterSerializer<Editor>(new());

        var refusal = Assert.Throws<NotSupportedException>(() => own.Serialize(new(new([1, 2])) { User = "ada" }));

        Assert.Contains("would come back reversed", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Initial_values_and_hidden_collections_change_nothing()
    {
        var read = Copy(new Basket { Credit = 0, Note = null, Items = [], Hidden = [1, 2], Counts = { ["a"] = 1 } });
        var names = Enumerable.Range(0, 100).Select(number => $"n{number}").ToList();

        Assert.Equal((0, null, 0, 1), (read.Credit, read.Note, read.Items.Count, read.Counts["A"]));
        Assert.Equal([1, 2], read.Hidden);
        Assert.Equal(100, Copy<ISet<string>>(names.ToImmutableHashSet()).Count);
        Assert.Equal(100, Copy<IDictionary<string, string>>(names.ToImmutableDictionary(name => name)).Count);
        Assert.Single(Copy(new SortedSet<string> { "a" }));
        Assert.Single(Copy(new HashSet<string>(StringComparer.Ordinal) { "a" }));
        Assert.Equal(2, new JsonRegisterSerializer<Basket>()
            .Deserialize("""{"counts":{"a":1,"A":2}}"""u8.ToArray()).Counts.Count);
    }

    [Fact]
    public void A_value_that_would_come_back_as_another_is_refused()
    {
        var filled = new Guarded();
        filled.Add(7);

        Assert.Empty(Copy(new Guarded()).Items);
        AssertRefused<Guarded[]>([filled], "[0].Items");
        AssertRefused(new Growing(), "Items");
        AssertRefused(new Basket { Note = "😀"[..1] }, "Note");
        AssertRefused(new Dictionary<string, object> { ["a"] = 1 }, "JsonElement");
        AssertRefused(new HashSet<string>(StringComparer.OrdinalIgnoreCase), "comparer");
    }

    private static T Copy<T>(T value)
    {
        var serializer = new JsonRegisterSerializer<T>();
        return serializer.Deserialize(serializer.Serialize(value));
    }

    private static void AssertComesBack<T>(T value) => Assert.Equal(value, Copy(value));

    private static void AssertRefused<T>(T value, string reason)
    {
        var refusal = Assert.Throws<NotSupportedException>(() => new JsonRegisterSerializer<T>().Serialize(value));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    private sealed record Order(string Owner, Price Price)
    {
        public string? Note { get; init; }
    }

    private readonly record struct Price(decimal Amount, string Currency);

    [JsonDerivedType(typeof(Circle), "circle")]
    private abstract record Shape;

    private sealed record Circle(int Radius) : Shape;

    [method: JsonConstructor]
    private readonly struct WithReadOnlyField(int number)
    {
        public readonly int Number = number;
    }

    private sealed class Computed
    {
        public int Items { get; set; }

        public int Price { get; set; }

        public int Total => Items * Price;
    }

    private sealed class Forgetful
    {
        public int Kept { get; set; }

        [JsonIgnore]
        public int Left { get; init; }
    }

    private sealed record Empty;

    private sealed class PrivateSetter
    {
        public int Number { get; private set; } = 7;

        public int Other { get; set; }
    }

    private sealed class ReadOnlyList
    {
        public List<string> Names { get; } = [];
    }

    private sealed class Encapsulated
    {
        private int _balance = 7;

        public int Balance => _balance;

        public void Add(int amount) => _balance += amount;
    }

    private sealed class Basket
    {
        public int Credit { get; set; } = 1000;

        public string? Note { get; set; } = "new";

        public List<string> Items { get; set; } = ["gift"];

        public IReadOnlyList<int> Hidden { get; set; } = [9];

        public Dictionary<string, int> Counts { get; init; } = new(StringComparer.OrdinalIgnoreCase);

        public string Look => $"{Credit} {Guid.NewGuid()}";
    }

    private sealed class Guarded
    {
        private readonly List<int> _items = [];

        public string? Name { get; set; }

        public IReadOnlyList<int> Items => _items;

        public void Add(int item) => _items.Add(item);
    }

    private sealed record Editor(Stack<int> Undo)
    {
        [JsonIgnore]
        public string? User { get; init; }

        public char Initial => User![0];
    }

    private sealed class Growing
    {
        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<string> Items { get; } = ["gift"];
    }

    private sealed class NamedList : List<int>
    {
        public string? Name { get; set; }
    }

    private interface IAnimal
    {
        string Name { get; }
    }

    private record Animal(string Name) : IAnimal;

    private sealed record Dog(string Name, int Tricks) : Animal(Name);
}
