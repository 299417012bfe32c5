using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace CasPaxos.Orleans.Journals.Tests;

[Collection(nameof(JournalSilos))]
public sealed class SnapshotCodecTests(JournalSilos silos)
{
    private readonly SnapshotCodec<Box> _codec = new(silos.First.Services.GetRequiredService<Serializer>(), version: 0);

    [Fact]
    public void The_sample_of_format_1_opens()
    {
        var sample = Checkout.PathOf("tests/integration/CasPaxos.Migration.Tests/Samples/events-format-1/snapshot");

        var (state, at) = _codec.Decode(9, WithTodaysBox(File.ReadAllBytes(sample)));

        Assert.Equal(("text", new EventPosition(9, 2, 3)), (state.Value as string, at));
    }

    [Fact]
    public void Ordinary_states_get_a_snapshot()
    {
        var (shared, shrunk) = (new Box { Value = 1 }, Enumerable.Range(0, 99).ToDictionary(number => number));
        var grown = new ConcurrentDictionary<string, int>(shrunk.Select(pair => KeyValuePair.Create($"{pair}", 1)));
        shrunk.Remove(5);
        object?[] values =
        [
            null, "text", 1.5m, double.NaN, DateTime.UtcNow, DateTimeOffset.Now, Guid.NewGuid(), new Uri("http://a/b"),
            DayOfWeek.Friday, (1, "a"), new byte[] { 1 }, new int[2, 2], new List<Box> { shared, shared }, shrunk,
            new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" }, new Queue<int>([1, 2]),
            new Stack<int>([1, 2]), grown,
            new SortedDictionary<int, Box> { [1] = new() }, ImmutableList.Create(1, 2), ImmutableArray.Create(shared),
            ImmutableDictionary<string, int>.Empty.Add("a", 1), silos.First.Tally("a"), GrainId.Create("a", "b"),
        ];

        Assert.All(values, value => Assert.Equal(
            new EventPosition(9, 2, 3), _codec.Decode(9, _codec.Encode(new(9, 2, 3), new Box { Value = value })).At));
    }

    [Fact]
    public void A_state_that_would_come_back_changed_or_not_at_all_gets_none()
    {
        var forgetful = new ForgetfulTally();
        forgetful.Apply(new Counted { Number = 1 });
        var deep = Enumerable.Range(0, 100_000).Aggregate(new Box(), (inner, _) => new Box { Value = inner });
        object[] values = [new Dictionary<int, Tally> { [1] = forgetful }, new Unknown(), deep];

        Assert.All(values, value => Assert.ThrowsAny<Exception>(() => _codec.Encode(default, new() { Value = value })));
    }

    [Theory]
    [InlineData(nameof(Shape2))] // One more field.
    [InlineData(nameof(Shape3))] // Another type of the field.
    [InlineData(nameof(Shape4))] // Another id.
    [InlineData("Shape5")] // Removed.
    public void A_snapshot_is_refused_when_a_type_in_it_has_changed(string today)
    {
        var stored = _codec.Encode(default, new Box { Value = new List<Shape1> { new() } });

        Assert.NotNull(_codec.Decode(0, Renamed(stored, nameof(Shape0))).State.Value);
        Assert.Throws<InvalidDataException>(() => _codec.Decode(0, Renamed(stored, today)));
    }

    /// <summary>The sample names its state by another namespace and assembly. Each name follows its length.</summary>
    private static byte[] WithTodaysBox(byte[] sample)
    {
        const string Stored = "CasPaxos.Logs.Tests.Journals.SnapshotCodecTests+Box";
        var (box, assembly) = (typeof(Box).FullName!, typeof(Box).Assembly.GetName().Name);
        return Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(sample)
            .Replace(Written($"{Stored}, CasPaxos.Logs.Tests"), Written($"{box}, {assembly}"), StringComparison.Ordinal)
            .Replace(Written(Stored), Written(box), StringComparison.Ordinal));

        static string Written(string name) => (char)name.Length + name;
    }

    /// <summary>Makes another class stand for the one that was stored, as a new build would.</summary>
    private static byte[] Renamed(ReadOnlyMemory<byte> snapshot, string name)
    {
        var bytes = snapshot.ToArray();
        Encoding.ASCII.GetBytes(name).CopyTo(bytes, bytes.AsSpan().IndexOf("Shape1"u8));
        return bytes;
    }

    [GenerateSerializer]
    public sealed class Box
    {
        [Id(0)]
        public object? Value { get; set; }
    }

    public sealed class Unknown;

    [GenerateSerializer]
    public sealed record Shape0([property: Id(0)] int Count = 0);

    [GenerateSerializer]
    public sealed record Shape1([property: Id(0)] int Count = 0);

    [GenerateSerializer]
    public sealed record Shape2([property: Id(0)] int Count = 0, [property: Id(1)] int Sum = 0);

    [GenerateSerializer]
    public sealed record Shape3([property: Id(0)] long Count = 0);

    [GenerateSerializer]
    public sealed record Shape4([property: Id(1)] int Count = 0);
}
