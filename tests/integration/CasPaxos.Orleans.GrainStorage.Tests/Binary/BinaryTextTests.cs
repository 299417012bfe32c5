using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Globalization;
using System.Net;
using System.Numerics;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public sealed class BinaryTextTests
{
    private static readonly Dictionary<string, double> Prices = new() { ["a"] = 2.5 };
    private static readonly Item Shared = new(2.5);

    private static readonly object[] Values =
    [
        true, 'é', (sbyte)-5, (byte)200, (short)-300, (ushort)60001, int.MinValue, uint.MaxValue, -2_000_000_000L,
        -5_000_000_000L, long.MinValue, ulong.MaxValue, new BigInteger(-12849), 0.1f, 2.5, double.NaN, -19.99m, "",
        new byte[] { 1, 65 }, new Guid("01234567-89ab-cdef-0123-456789abcdef"), new DateOnly(2024, 5, 6),
        new DateTime(2024, 5, 6, 7, 8, 9, DateTimeKind.Utc), new DateTime(2024, 5, 6, 7, 8, 9, 120),
        new DateTimeOffset(2024, 5, 6, 7, 8, 9, TimeSpan.FromHours(2)), new TimeOnly(7, 8), TimeSpan.FromHours(-30),
        new Uri("https://example.com/a"), new Version(1, 2, 3), DayOfWeek.Friday,
        Small.High, ("a", true), Tuple.Create(7u, 2.5), KeyValuePair.Create("a", 2.5f), new Pallet(2.5, 7),
        new Square(3), new[] { 1, -2 }, new[,] { { 1u, 2u, 3u }, { 4u, 5u, 6u } }, new List<int?> { 1, null },
        new List<int>(), new Stack<byte>([7, 8]), new Queue<uint>([7, 8]), new Collection<uint> { 7 },
        new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" }, new SortedSet<uint> { 8, 7 },
        new ConcurrentQueue<uint>([7]), new ReadOnlyCollection<uint>([7]), ImmutableArray.Create(7u),
        ImmutableArray<uint>.Empty, ImmutableList.Create(Shared), ImmutableHashSet.Create(7u),
        ImmutableSortedSet.Create(7u), ImmutableQueue.Create(7u, 8u), ImmutableStack.Create(7u, 8u), Prices,
        new SortedDictionary<string, double>(Prices), new SortedList<string, double>(Prices), Prices.AsReadOnly(),
        new SortedList<string, double>(), new ConcurrentDictionary<string, double>(Prices),
        Prices.ToImmutableDictionary(), Prices.ToImmutableSortedDictionary(), new Tags { 7 },
        new Dictionary<string, object>(StringComparer.OrdinalIgnoreCase) { ["a"] = true, ["b"] = 7u },
        new List<Item> { Shared, Shared }, new Holder<IReadOnlyList<uint>>([7, 8]),
        new Holder<FrozenDictionary<string, double>>(Prices.ToFrozenDictionary()), new Holder<List<uint>>([7]),
        new Holder<ImmutableList<(int, Holder<uint>, Holder<string>)>>([(1, new(2), new("c"))]),
    ];

    private static readonly (object Value, string Text)[] Others =
    [
        ((System.Half)2.5, "2.5"),
        (Int128.MinValue, "-170141183460469231731687303715884105728"),
        ((UInt128)7, "7"),
        (new ReadOnlyMemory<byte>([1, 65]), "[1,65]"),
        (CultureInfo.InvariantCulture, "''"),
        (new IPEndPoint(IPAddress.Loopback, 80), "{'Address':'127.0.0.1','Port':80}"),
        (GrainId.Create("user", "7"), "{'Type':'user','Key':'7'}"),
        (new Dictionary<Small, Small> { [Small.High] = Small.High }, "{'High':201}"),
        (new Dictionary<Item, int> { [Shared] = 1 }, "[{'Key':{'Weight':2.5},'Value':1}]"),
        (new Holder<object>(new Numbered(7)), "{'Value':{'Count':7}}"),
        (new Foreign(7), "{'Count':7}"),
        (new System.Collections.Specialized.BitVector32(7), "'(not decoded: 0x7)'"),
    ];

    private static readonly object[] Rare =
    [
        new Holder<Type>(typeof(int)), StreamId.Create("a", "b"), new object(),
        SiloAddress.New(IPAddress.Loopback, 1, 1), new Holder<List<uint>>([]), default(GrainId),
        new System.Collections.ArrayList { 1 }, new System.Collections.BitArray(8), default(ValueTuple),
    ];

    private readonly BinaryBuild _build = new();

    [Fact]
    public void Common_types_look_as_the_JSON_serializer_writes_them() => Assert.All(Hold(Values), state =>
        Assert.Equal(LeavesOf(JsonConvert.SerializeObject(state)), LeavesOf(BinaryBuild.TextOf(_build.Write(state)))));

    [Fact]
    public void Other_types_have_a_plain_form_or_a_mark() => Assert.All(Others, one =>
        Assert.Equal(one.Text.Replace('\'', '"'), BinaryBuild.TextOf(_build.Write(one.Value))));

    [Fact]
    public void A_shape_of_format_1_shows_the_same_values_or_a_mark() => Assert.All(Hold(Values), state =>
    {
        var text = BinaryBuild.TextOf(_build.Write(state, format: 1));
        var expected = LeavesOf(JsonConvert.SerializeObject(state)).ToHashSet();

        Assert.Subset(expected, LeavesOf(text).Where(leaf => !IsMarked(leaf)).ToHashSet());
        Assert.True(IsMarked(text) || expected.SetEquals(LeavesOf(text)), text);
    });

    [Fact]
    public void A_shape_of_format_1_shows_an_item_that_only_one_of_its_types_can_have_written() => Assert.Equal(
        """{"Value":[{"Weight":2.5}]}""",
        BinaryBuild.TextOf(_build.Write(new Holder<ImmutableList<Item>>([Shared]), format: 1)));

    [Fact]
    public void An_unchanged_type_has_no_problem_with_any_shape_or_without_one() =>
        Assert.All(Hold([.. Values, .. Others.Select(one => one.Value), .. Rare]), state =>
        {
            var record = _build.Write(state);
            ReadOnlyMemory<byte>[] shapes = [record.Shape, _build.Write(state, format: 1).Shape, default];
            Type[] named =
            [
                .. WireField.Parse(record.Payload).Flatten().Select(static one => one.Type).OfType<WireTypeName>()
                    .Where(static one => one.WellKnownId is null).Distinct().OrderBy(static one => one.Number)
                    .Select(one => _build.Inspector.FindType(one) ?? typeof(object)),
            ];

            Assert.All(shapes, shape => Assert.Empty(_build.Inspector.Inspect(state.GetType(), record.Payload, shape)));
            Assert.Equal(record.Shape.ToArray(), _build.Inspector.Describe(state.GetType(), named));
            Assert.Equal(record.Payload.ToArray(), new WireWriter(WireField.Parse(record.Payload)).ToArray());
        });

    [Fact]
    public void The_sample_of_format_2_is_read_and_shown()
    {
        var path = Checkout.PathOf("tests/integration/CasPaxos.Migration.Tests/Samples/shape-format-2/state");
        var state = new Two<(Rights, HashSet<uint>, SortedSet<int>, Tags), object>(
            (Rights.Write, [1], [2], [3]), new Numbered(4));

        var record = GrainStateRecord.Parse(new("k"), File.ReadAllBytes(path));

        Assert.Equal(_build.Write(state).Shape.ToArray(), record.Shape.ToArray());
        Assert.Equal(JsonConvert.SerializeObject(state), BinaryBuild.TextOf(record));
        Assert.Equal(BinaryBuild.TextOf(record), JsonConvert.SerializeObject(_build.Read(state.GetType(), record)));
    }

    [Fact]
    public void A_cycle_is_shown_once()
    {
        var crate = new Crate();
        crate.Content = crate;

        Assert.Equal("""{"Content":"(an object that is shown above)"}""", BinaryBuild.TextOf(_build.Write(crate)));
    }

    [Fact]
    public void No_damage_breaks_the_text_or_the_inspection()
    {
        var records = Hold(Values).Select((one, i) => (one.GetType(), _build.Write(one, i % 3 == 0 ? 1 : 2))).ToList();
        for (var seed = 0; seed < 4000; seed++)
        {
            var random = new Random(seed);
            var (type, record) = records[seed % records.Count];
            byte[][] parts = [record.Shape.ToArray(), record.Payload.ToArray()];
            var part = parts[random.Next(2)];
            part[random.Next(part.Length)] = seed % 3 == 0 ? (byte)random.Next(256) : part[random.Next(part.Length)];

            var failure = Record.Exception(() =>
                (BinaryStateText.TryRender(parts[0], parts[1]), _build.Inspector.Inspect(type, parts[1], parts[0])));

            Assert.True(failure is null, $"Seed {seed}: {failure}");
        }
    }

    /// <summary>Lists the path and text of each value, whatever the order of the members.</summary>
    internal static List<string> LeavesOf(string json) =>
    [
        .. JsonConvert.DeserializeObject<JObject>(
                json, new JsonSerializerSettings { DateParseHandling = DateParseHandling.None })!
            .Descendants().Where(one => !one.HasValues).Select(one => $"{one.Path}={one.ToString(Formatting.None)}")
            .Order(StringComparer.Ordinal),
    ];

    private static bool IsMarked(string text) => text.Contains(BinaryStateText.NotDecoded, StringComparison.Ordinal);

    /// <summary>Puts each value into a member of its own type, and into one of the type object.</summary>
    private static IEnumerable<object> Hold(object[] values) =>
        from value in values
        from type in new[] { value.GetType(), value is Enum ? value.GetType() : typeof(object) }
        select Activator.CreateInstance(typeof(Holder<>).MakeGenericType(type), [value])!;
}
