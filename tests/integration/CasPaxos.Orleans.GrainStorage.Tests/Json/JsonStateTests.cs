using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Net;
using System.Numerics;
using System.Text;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.FSharp.Collections;
using Microsoft.FSharp.Core;
using Newtonsoft.Json.Linq;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// With default settings, a state comes back as it was written, or its write fails (rule J1). Orleans' own serializer
/// reads all that is written (rule J2).
/// </summary>
[Collection(nameof(Initialized))]
public sealed class JsonStateTests
{
    private const string Secret = "a private value";

    private static readonly int[] Items = [1, 2, 3];

    private static IAddressable Grain => JsonBuild.Services.GetRequiredService<IGrainFactory>()
        .GetGrain<IManagementGrain>(0);

    [Fact]
    public void Ordinary_classes_come_back() => CheckClasses(new());

    [Fact]
    public void Collections_come_back() => CheckCollections(new());

    [Fact]
    public void Single_values_come_back_also_as_objects() => CheckValues(new());

    [Fact]
    public void A_value_without_a_form_that_Orleans_reads_is_refused() => CheckRefusals(new());

    [Fact]
    public void What_Orleans_has_written_is_read_as_it_was_meant() => CheckFormerStates(new());

    [Fact]
    public void A_private_member_may_hold_what_Orleans_could_not_read()
    {
        var build = new JsonBuild();

        ComesBack(build, new Concealed<Dictionary<(int, string), int>>().With(new() { [(1, "a")] = 2 }));
        ComesBack(build, new Concealed<TwoWays>().With(new(1)));
        ComesBack(build, new Concealed<FrozenSet<int>>().With(Items.ToFrozenSet()));
        ComesBack(build, new Concealed<List<IAddressable?>>().With([null, Grain]));
    }

    [Fact]
    public void A_cache_is_neither_a_loss_nor_restored()
    {
        var build = new JsonBuild();

        var read = build.Read<WithCaches>(build.Write(new WithCaches { Text = "a" }.Use()));

        Assert.Equal(("a", 0, 0, 0), (read.Text, read.Calls, read.Ignored, read.Marked));
    }

    [Fact]
    public void A_state_without_defaults_has_the_bytes_that_Orleans_writes()
    {
        var home = new Address { City = "a\"\n\u2028é😀", Floor = 2 };
        var state = new Passed<(Dictionary<DayOfWeek, Address[]>, double, DateTime, byte[], IAddressable)>(
            (new() { [DayOfWeek.Friday] = [home, home] }, 2, DateTime.UtcNow, [1], Grain));

        Assert.Equal($"{JsonBuild.Orleans.Serialize(state)}", BinaryBuild.TextOf(new JsonBuild().Write(state)));
    }

    [Fact]
    public void Tools_show_each_default_and_each_boxed_value_plainly()
    {
        var record = new JsonBuild().Write(new Passed<(decimal, bool, string?, object)>((5, false, null, 7)));

        Assert.Equal(
            """{"Value":{"Item1":5.0,"Item2":false,"Item3":null,"Item4":7}}""",
            Encoding.UTF8.GetString(StateJson.TryConvert(record)!.Value.Span));
    }

    [Fact]
    public void The_record_of_a_transactional_state_keeps_its_states_and_the_form_of_Orleans_members()
    {
        var record = new TransactionalStateRecord<Initialized> { CommittedState = Initialized.Changed() };
        record.Metadata.CommitRecords[Guid.NewGuid()] = new() { Timestamp = DateTime.UtcNow, WriteParticipants = [] };
        record.PendingStates.Add(new PendingTransactionState<Initialized> { State = Initialized.Changed() });
        var build = new JsonBuild();

        var written = build.Write(record);
        var read = build.Read<TransactionalStateRecord<Initialized>>(written);

        Assert.Equal(Leaves.Of(Initialized.Changed()), Leaves.Of(read.CommittedState));
        Assert.Equal(Leaves.Of(Initialized.Changed()), Leaves.Of(read.PendingStates[0].State));
        Assert.Equal(record.Metadata.CommitRecords.Keys, read.Metadata.CommitRecords.Keys);
        Assert.DoesNotContain("SequenceId", BinaryBuild.TextOf(written));
    }

    [Fact]
    public void Random_texts_and_numbers_come_back_and_mean_the_same_to_Orleans()
    {
        var build = new JsonBuild();
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var text = new string(random.GetItems<char>("a\"\\/\0\n\u0085\u2028é\ud83d\ude00$.[u", random.Next(6)));
            var exact = new decimal(random.Next(), random.Next(), random.Next(3), seed % 2 == 0, (byte)random.Next(9));
            var time = new DateTime(2000, 1, 1, 12, 0, 0, (DateTimeKind)(seed % 3)).AddTicks(random.Next());
            var numbers = (BitConverter.Int64BitsToDouble(random.NextInt64()), random.NextSingle() * 1e9f, exact, time);

            ComesBack(build, new Box<Dictionary<string, string>> { Value = new() { [text] = text } });
            var record = ComesBack(build, numbers);

            var seen = JsonBuild.Orleans.Deserialize<(double, float, decimal, DateTime)>(new(record.Payload));
            Assert.Equal(numbers, seen);
        }
    }

    internal static void CheckClasses(JsonBuild build)
    {
        var before = Leaves.Of(new Initialized());
        var changed = build.Read<Initialized>(build.Write(Initialized.Changed()));
        Assert.Equal(Leaves.Of(Initialized.Changed()), Leaves.Of(changed));
        Assert.Equal(before, Leaves.Of(new Initialized()));
        Assert.Same(Amount.Zero, build.Read<Initialized>(build.Write(new Initialized())).Total);

        var root = new TreeNode("a");
        root.Children.Add(new("b") { Parent = root });
        ComesBack(build, root);
        ComesBack(build, new Encapsulated().Fill());
        ComesBack(build, new Email("a"));
        ComesBack(build, new Unlisted { Text = "a" });
        ComesBack(build, new NamedList { 1, 2 });
        Holds(build, default(Amount));
        Holds(build, default(IAddressable));
        Holds(build, default(GrainId));

        // Orleans must find the object that a private member has too.
        var home = new Address { Floor = 1 };
        var record = ComesBack(build, (new Concealed<Address>().With(home), home, home));
        var seen = JsonBuild.Orleans.Deserialize<(Concealed<Address>, Address, Address)>(new(record.Payload));
        Assert.Equal(1, seen.Item3?.Floor);
    }

    internal static void CheckCollections(JsonBuild build)
    {
        Holds(build, Items);
        Holds(build, new int[,] { { 1, 2 } });
        Holds(build, new Stack<int>(Items));
        Holds(build, new ConcurrentStack<int>(Items));
        Holds(build, ImmutableStack.CreateRange(Items));
        Holds(build, new Queue<int>(Items));
        Holds(build, new LinkedList<int>(Items));
        Holds(build, new ObservableCollection<int>(Items));
        Holds(build, Items.AsReadOnly());
        Holds(build, Items.ToImmutableArray());
        Holds(build, Items.ToImmutableSortedSet());
        Holds(build, Items.ToImmutableDictionary(one => one));
        Holds(build, Items.ToDictionary(one => one).AsReadOnly());
        Holds(build, new ConcurrentDictionary<Guid, Address> { [Guid.NewGuid()] = new() });
        Holds(build, new Dictionary<DateOnly, TimeSpan> { [new(2020, 1, 2)] = TimeSpan.FromHours(1) });
        Holds(build, new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 });
        Holds(build, new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" });
        Holds(build, new Dictionary<string, string> { ["$ref"] = "a", ["$type"] = "b", ["c"] = "d" });
        Holds(build, new Dictionary<GrainId, int>());
        Holds(build, new List<KeyValuePair<int, Address>> { new(0, new()) });
        Holds(build, new List<Unlisted> { new() });
        Holds(build, ListModule.OfArray(Items));
        Holds(build, MapModule.OfArray([Tuple.Create("a", 1)]));
        Holds<IReadOnlyList<int>>(build, [.. Items, 4]);
        Holds<IReadOnlyList<Unlisted>>(build, [new()]);
        Holds<IReadOnlyDictionary<int, Unlisted>>(build, new Dictionary<int, Unlisted> { [1] = new() });
        Holds<IReadOnlySet<int>>(build, Items.ToFrozenSet());
        Holds<IImmutableList<int>>(build, [1]);
        Holds<IEnumerable<int>>(build, Items.Where(one => one > 1));
        Holds<IEnumerable<int>>(build, Items.ToDictionary(one => one).Keys);
    }

    internal static void CheckValues(JsonBuild build)
    {
        Boxed(1);
        Boxed(1L);
        Boxed(ulong.MaxValue);
        Boxed(0.1f);
        Boxed(double.NaN);
        Boxed(12345678901234567.89m);
        Boxed(5m);
        Boxed('a');
        Boxed("2020-01-02T03:04:05+06:00");
        Boxed("cut \ud83d");
        Boxed(DayOfWeek.Friday);
        Boxed(Guid.NewGuid());
        Boxed(DateTime.UtcNow);
        Boxed(new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.FromHours(6)));
        Boxed(TimeSpan.FromDays(-1.5));
        Boxed(new Uri("https://example.org/"));
        Boxed(new byte[] { 1 });
        Boxed(Storages.NewGrain());
        Boxed(JObject.Parse("""{"a":[1,null,0.5]}"""));
        Boxed(new JObject { ["at"] = "2020-01-02T03:04:05+06:00", ["sum"] = 12345678901234567.89m });
        Holds(build, new TimeOnly(1, 2));
        Holds(build, BigInteger.Pow(10, 30));
        Holds(build, new Version(1, 2));
        Holds(build, new Vector2(1, 0));
        Holds(build, IPAddress.Parse("192.0.2.1"));
        var loopback = new Passed<IPAddress>(IPAddress.Loopback);
        Assert.Equal(IPAddress.Loopback, build.Read<Passed<IPAddress>>(build.Write(loopback)).Value);
        Holds(build, new StringBuilder("a"));
        Holds(build, Grain);
        Holds(build, StreamId.Create("a", "b"));
        Holds<GrainId?>(build, Storages.NewGrain());
        Holds(build, FSharpOption<int>.Some(0));

        void Boxed<T>(T value)
        {
            Holds(build, value);
            Holds<object?>(build, value);
        }
    }

    internal static void CheckRefusals(JsonBuild build)
    {
        var family = new Family([]);
        family.Children.Add(new() { Value = family });
        var deepest = Enumerable.Range(0, 62)
            .Aggregate<int, object>(new Address(), (inner, _) => new Passed<object>(inner));

        Holds(build, deepest);
        Refused<object>(new Passed<object>(deepest), "deeper than 64");
        Refused(family, "another value");
        Refused<object>(new Unlisted { Text = Secret }, "Box<Object>.Value", "[GenerateSerializer]");
        Refused<object>(new DateOnly(2020, 1, 2), "Declare the member");
        Refused<object>(Grain, "IGrain");
        Refused(new TwoWays(Secret), "TwoWays", "[JsonConstructor]");
        Refused(new Positive(1) with { Number = -1 }, "ArgumentOutOfRangeException");
        Refused(new Dictionary<GrainId, string> { [Storages.NewGrain()] = Secret }, "GrainId", "TypeConverter");
        Refused(new Dictionary<string, string> { ["$type"] = Secret }, "reserves");
        Refused(new List<IAddressable?> { null }, "null");
        Refused(new NamedList { Name = Secret }, "NamedList.Name");
        Refused(new SortedSet<int>(Items, new Descending()), "comparer");
        Refused(Items.ToFrozenSet(), "FrozenSet");
        Refused(Items.ToLookup(one => one), "ILookup");
        Refused(new PriorityQueue<string, int>([(Secret, 1)]), ".Value");
        Refused(System.Text.Json.JsonElement.Parse("[1]"), "Box<JsonElement>.Value");

        void Refused<T>(T value, params string[] parts)
        {
            Holds(build, default(T));
            var failure = Assert.Throws<InvalidDataException>(() => build.Write(new Box<T> { Value = value }));
            Assert.All(parts, part => Assert.Contains(part, failure.Message));
            Assert.DoesNotContain(Secret, failure.Message);
        }
    }

    internal static void CheckFormerStates(JsonBuild build)
    {
        Check(new Box<Stack<int>> { Value = new(Items) });
        Check(new Box<IReadOnlyList<int>> { Value = [.. Items, 4] });
        Check(new Box<Unlisted> { Value = new() { Text = "a" } });
        Check(new Box<(int, string)?> { Value = (1, "a") });
        Check(new Box<GrainId?> { Value = Storages.NewGrain() });
        Check(new Box<object> { Value = DateTime.UtcNow });

        var state = new Encapsulated().Fill();
        state.All.AddRange(Enumerable.Range(0, 5).Select(_ => new Address()));
        var read = build.Read<Encapsulated>(Store(state));
        Assert.Equal((1, "Ada", 3, 1, 2), (read.All[0]?.Floor, read.Owner, read.Count, read.Shown.Count, read.Edits));

        // An absent member may be a new one.
        var roles = build.Read<Initialized>(JsonBuild.RecordOf("""{"roles":["buyer"]}"""));
        Assert.Equal(("buyer", true), (roles.Roles.Single(), roles.IsActive));

        void Check<T>(T value) => Assert.Equal(Leaves.Of(value), Leaves.Of(build.Read<T>(Store(value))));

        static GrainStateRecord Store<T>(T value) => JsonBuild.RecordOf($"{JsonBuild.Orleans.Serialize(value)}");
    }

    /// <summary>Orleans treats a property and a parameter of a constructor differently.</summary>
    private static void Holds<T>(JsonBuild build, T value)
    {
        ComesBack(build, new Box<T> { Value = value });
        ComesBack(build, new Passed<T>(value));
    }

    private static GrainStateRecord ComesBack<T>(JsonBuild build, T state)
    {
        var record = default(GrainStateRecord);
        var failure = Record.Exception(() =>
        {
            record = build.Write(state!);
            Assert.Equal(Leaves.Of(state), Leaves.Of(build.Read<T>(record)));
            JsonBuild.Orleans.Deserialize<T>(new(record.Payload));
        });
        Assert.True(failure is null, $"{typeof(T)}: {failure}\n{Encoding.UTF8.GetString(record.Payload.Span)}");
        return record;
    }
}
