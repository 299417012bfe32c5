using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public sealed class BinaryStateTests
{
    private static readonly ServiceProvider Services =
        new ServiceCollection().AddLogging().AddSerializer().BuildServiceProvider();

    [Fact]
    public void In_any_order_of_writes_a_state_is_stored_whole_or_refused_with_its_member() =>
        Assert.Null(FindViolation(typeof(BinaryStates)));

    [Fact]
    public void The_usual_write_of_a_complete_type_is_not_read_back()
    {
        var binary = new BinaryStates(new FieldJson(), Services);
        binary.Write(new Crate { Content = new Counted() }, null);
        var before = Counted.Reads;

        var records = Enumerable.Range(0, 10).Select(_ => binary.Write(new Crate { Content = new Counted() }, null));

        Assert.All(records, record => Assert.True(record.IsBinary));
        Assert.Equal(before, Counted.Reads);
        Assert.InRange(before, 1, 3);
    }

    [Theory]
    [InlineData(typeof(Pallet))]
    [InlineData(typeof(Square))]
    [InlineData(typeof(Cached))]
    [InlineData(typeof(CommonValues))]
    public void Derived_records_marked_caches_and_common_types_are_not_read_back(Type type) => Assert.Null(
        new TypeShape(type, Services.GetRequiredService<Serializer>()).FindDoubt(new(isNewtonsoft: true)));

    [Fact]
    public void Only_the_types_of_Orleans_itself_are_trusted() => Assert.Equal(
        [true, true, false],
        new[] { typeof(StreamId), typeof(Serializer), typeof(Crate) }.Select(TypeShape.IsOfFramework));

    [Fact]
    public void The_largest_state_that_may_be_packed_is_read_again()
    {
        var record = new GrainStateRecord(Cleared: false, FullName: null, new byte[Roots.LargeValue.BytesMax - 2]);

        Assert.Equal(record.Length, GrainStateRecord.Parse(new("k"), record.Encode(packs: true)).Length);
    }

    [Fact]
    public void A_type_without_a_serializer_is_named() => Assert.Contains(
        nameof(BinaryStateTests),
        Assert.Throws<InvalidDataException>(
            () => new BinaryStates(new FieldJson(), Services).Write(new Crate { Content = this }, null)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Tools_show_a_binary_state_as_JSON_without_its_types()
    {
        var line = new Posting("é <b>", 1.50m, Guid.Parse("00000000-0000-0000-0000-000000000007")) { Count = -3 };
        var invoice = new Invoice
        {
            Lines = [line, line with { Count = int.MinValue }],
            Totals = new() { ["net"] = 0.5 },
            At = new DateTimeOffset(2026, 12, 21, 14, 5, 0, TimeSpan.FromHours(1)),
            Extra = new Crate { Content = new long[] { long.MaxValue } },
            Day = DayOfWeek.Friday,
        };

        var stored = new BinaryStates(new FieldJson(), Services).Write(invoice, "name").Encode();

        const string Start = """{"Text":"é <b>","Price":1.50,"Id":"00000000-0000-0000-0000-000000000007","Count":""";
        Assert.Equal(
            $$"""{"Lines":[{{Start}}-3},{{Start}}-2147483648}],"Totals":{"net":0.5},""" +
            """
            "At":"2026-12-21T14:05:00+01:00","Extra":{"Content":[9223372036854775807]},"Day":5,"Paid":null}
            """,
            Encoding.UTF8.GetString(GrainStateRecord.Parse(new("k"), stored).ToReadable().Span));
    }

    [Theory]
    [InlineData("json-state", false)]
    [InlineData("binary-state", true)]
    public void The_samples_of_packed_states_are_read(string name, bool isBinary)
    {
        var path = Checkout.PathOf($"tests/integration/CasPaxos.Migration.Tests/Samples/packed-format-1/{name}");

        var record = GrainStateRecord.Parse(new("k"), File.ReadAllBytes(path));

        var reader = record.IsBinary ? new BinaryStates(new FieldJson(), Services).Reader : new FieldJson();
        Assert.Equal((isBinary, "name"), (record.IsBinary, record.FullName));
        Assert.Equal(new Posting("line 99", 99, default), reader.Deserialize<Invoice>(record.Payload)!.Lines[^1]);
        Assert.Contains(
            "\"Text\":\"line 99\"", Encoding.UTF8.GetString(record.ToReadable().Span), StringComparison.Ordinal);
    }

    [Fact]
    public void A_damaged_record_is_refused_or_shown_but_breaks_no_tool()
    {
        var (random, binary, refused) = (new Random(1), new BinaryStates(new FieldJson(), Services), 0);
        for (var i = 0; i < 4000; i++)
        {
            var lines = Enumerable.Range(0, i % 100).Select(n => new Posting($"line {n}", n, default));
            var record = binary.Write(new Invoice { Lines = [.. lines], Extra = new Crate() }, i % 3 == 0 ? "n" : null);
            var stored = record.Encode(packs: i % 2 == 0);
            var read = GrainStateRecord.Parse(new("k"), stored);
            Assert.True(read.Payload.Span.SequenceEqual(record.Payload.Span) && read.FullName == record.FullName);

            stored[random.Next(stored.Length)] = (byte)random.Next(256);
            var failure = Record.Exception(() => GrainStateRecord.Parse(new("k"), stored).ToReadable());
            Assert.True(failure is null or InvalidDataException, $"Round {i}: {failure}");
            refused += failure is null ? 0 : 1;
        }

        Assert.InRange(refused, 100, 3000);
    }

    /// <summary>A member without an id has its default value in some states, and a value in later ones.</summary>
    internal static string? FindViolation(Type writer)
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var (random, binary) = (new Random(seed), new BinaryBuild(writer));
            for (var step = 0; step < 20; step++)
            {
                var note = random.Next(3) == 0 ? "note" : null;
                var (content, isLost) = random.Next(10) switch
                {
                    0 => (new Posting(note, 1, default), false),
                    1 => (new Forgetful { Note = note }, note is not null),
                    2 => (new List<Forgetful> { new() { Note = note } }, note is not null),
                    3 => (new ForgetfulList { new() { Note = note } }, note is not null),
                    4 => (new Unmarked { Note = note }, note is not null),
                    5 => (new BehindProperty { Note = note }, note is not null),
                    6 => (new BehindConstructor(note), note is not null),
                    7 => (new BehindGetter().With(note), note is not null),
                    8 => (new Indexed { Note = note }.Warm(), false),
                    _ => ((object)new Heir { Note = note }, note is not null),
                };
                var refusal = Record.Exception(() => binary.Write(new Crate { Content = content }));
                var isNamed = refusal?.Message.Contains("Note is", StringComparison.OrdinalIgnoreCase) == true;
                if (isLost ? !isNamed : refusal is not null)
                {
                    return $"Seed {seed}, step {step}, {content}: {refusal?.ToString() ?? "the note was lost"}";
                }
            }
        }

        return null;
    }

    private sealed class FieldJson : IGrainStorageSerializer
    {
        private static readonly JsonSerializerSettings Settings = new() { TypeNameHandling = TypeNameHandling.All };

        public BinaryData Serialize<T>(T? input) => new(JsonConvert.SerializeObject(input, Settings));

        public T Deserialize<T>(BinaryData input) => JsonConvert.DeserializeObject<T>($"{input}", Settings)!;
    }
}

[GenerateSerializer]
public sealed class Crate
{
    [Id(0)]
    public object? Content { get; set; }
}

[GenerateSerializer]
public sealed record Posting(string? Text, decimal Price, Guid Id)
{
    [Id(9)]
    public int Count { get; init; }
}

[GenerateSerializer]
public sealed class Invoice
{
    [Id(0)]
    public List<Posting> Lines { get; init; } = [];

    [Id(1)]
    public Dictionary<string, double> Totals { get; init; } = [];

    [Id(2)]
    public DateTimeOffset At { get; init; }

    [Id(3)]
    public object? Extra { get; init; }

    [Id(4)]
    public DayOfWeek Day { get; init; }

    [Id(5)]
    public bool? Paid { get; init; }
}

[GenerateSerializer]
public sealed class Counted
{
    private static int _reads;

    public static int Reads => _reads;

    [Id(0)]
    public int Value
    {
        get => GetHashCode() & 0;
        set => Interlocked.Add(ref _reads, 1 + value);
    }
}

#pragma warning disable ORLEANS0004 // The missing ids are the point.
[GenerateSerializer]
public sealed class Forgetful
{
    [Id(0)]
    public int Kept { get; set; }

    public string? Note { get; set; }
}

[GenerateSerializer]
public sealed class ForgetfulList : List<Forgetful>;

[GenerateSerializer]
public sealed class Unmarked
{
    [Id(0)]
    public int Kept { get; set; }

    [field: NonSerialized]
    public string? Note { get; set; }
}

[GenerateSerializer]
public abstract class Ancestor
{
    [Id(0)]
    public int Age { get; set; }

    public string? Note { get; set; }
}

[GenerateSerializer]
public sealed class Heir : Ancestor
{
    [Id(0)]
    public int Kept { get; set; }
}

[GenerateSerializer]
public sealed class BehindProperty
{
    [NonSerialized]
    private string? _note;

    public string? Note { get => _note; set => _note = value?.Trim(); }
}

[GenerateSerializer]
public sealed class BehindConstructor(string? note)
{
    [NonSerialized]
    private readonly string? _note = note;

    public string? Note => _note?.Trim();
}

[GenerateSerializer]
public sealed class BehindGetter
{
    [NonSerialized]
    private List<string>? _note;

    public List<string> Note => _note ??= [];

    public BehindGetter With(string? note)
    {
        Note.AddRange(note is null ? [] : [note]);
        return this;
    }
}

[GenerateSerializer]
public sealed class Indexed
{
    [NonSerialized]
    private HashSet<char>? _letters;

    [Id(0)]
    public string? Note { get; set; }

    public HashSet<char> Letters => _letters ??= [.. Note ?? ""];

    public Indexed Warm()
    {
        _ = Letters;
        return this;
    }
}

[GenerateSerializer]
public sealed class Cached
{
    [NonSerialized]
    private HashSet<char>? _letters;

    [Id(0)]
    public string? Note { get; set; }

    [JsonIgnore]
    public HashSet<char> Letters => _letters ??= [.. Note ?? ""];
}
