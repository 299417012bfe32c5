using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace CasPaxos.Registers.Tests;

/// <summary>A stack is read with the top that it was written with. Its JSON is that of every release.</summary>
public sealed class JsonStackTests
{
    [Fact]
    public void Every_kind_of_stack_keeps_its_order_and_its_JSON()
    {
        AssertKept(new Stack<int>([1, 2, 3]), "[3,2,1]");
        AssertKept(new ConcurrentStack<int>([1, 2, 3]), "[3,2,1]");
        AssertKept(new System.Collections.Stack(Enumerable.Range(1, 3).ToList()), "[3,2,1]");
        AssertKept(new Moves([1, 2, 3]), "[3,2,1]");
        AssertKept(ImmutableStack.Create(1, 2, 3), "[3,2,1]");
        AssertKept<IImmutableStack<string?>>(ImmutableStack.Create(null, "b"), """["b",null]""");
        AssertKept(ImmutableStack<int>.Empty, "[]");
        AssertKept<ImmutableStack<int>?>(null, "null");
    }

    [Fact]
    public void Stacks_inside_other_values_keep_their_order() => AssertKept(
        new Editor(ImmutableStack.Create<Stack<int>>(new Stack<int>([1, 2]), new Stack<int>([3, 4]))),
        """{"undo":[[4,3],[2,1]]}""");

    [Fact]
    public void A_stack_that_its_owner_creates_is_filled_in_order() => AssertKept(
        new Game().Play(1).Play(2),
        """{"Moves":[2,1]}""",
        new() { PreferredObjectCreationHandling = JsonObjectCreationHandling.Populate });

    [Fact]
    public void Shared_items_stay_shared()
    {
        var shared = new List<int>();
        var serializer = new JsonRegisterSerializer<ImmutableStack<List<int>>>(
            new() { ReferenceHandler = ReferenceHandler.Preserve });

        var copy = serializer.Deserialize(serializer.Serialize(ImmutableStack.Create<List<int>>(shared, shared)));

        Assert.Same(copy.First(), copy.Last());
    }

    [Fact]
    public void A_converter_of_the_application_decides_alone() =>
        AssertKept(new Stack<int>([1, 2]), "[1,2]", new() { Converters = { new BottomFirst() } });

    [Fact]
    public void A_value_that_is_no_array_is_not_taken_for_an_empty_stack() => Assert.Throws<JsonException>(
        () => new JsonRegisterSerializer<ImmutableStack<int>>().Deserialize("7"u8.ToArray()));

    private static void AssertKept<T>(T value, string json, JsonSerializerOptions? options = null)
    {
        var serializer = new JsonRegisterSerializer<T>(options);
        var stored = serializer.Serialize(value);

        Assert.Equal(json, Encoding.UTF8.GetString(stored.Span));
        Assert.Equal(json, Encoding.UTF8.GetString(serializer.Serialize(serializer.Deserialize(stored)).Span));
    }

    private sealed record Editor(ImmutableStack<Stack<int>> Undo);

    private sealed class Moves(IEnumerable<int> moves) : Stack<int>(moves)
    {
        public Moves()
            : this([])
        {
        }
    }

    private sealed class Game
    {
        public Stack<int> Moves { get; } = new();

        public Game Play(int move)
        {
            Moves.Push(move);
            return this;
        }
    }

    private sealed class BottomFirst : JsonConverter<Stack<int>>
    {
        public override Stack<int> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<int[]>(ref reader)!);

        public override void Write(Utf8JsonWriter writer, Stack<int> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Reverse());
    }
}
