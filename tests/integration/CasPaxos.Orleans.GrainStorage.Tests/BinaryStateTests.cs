using System.Reflection;
using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;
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

    private static readonly Mutant[] AllMutants =
    [
        new(
            "binary-trusts-the-first-write",
            "A type counts as whole because one state had no value in the member that is lost.",
            new Patch("BinaryStates.cs", "TryAdd(type, ShapeOf(type).Doubt is null)", "TryAdd(type, true)")),
        new(
            "binary-ignores-named-types",
            "Only the declared types of a state are looked at.",
            new Patch("BinaryStates.cs", " || !Array.TrueForAll(named, IsProven)", "")),
        new(
            "binary-ignores-base-types",
            "The members of a base type are not looked at.",
            new Patch("TypeShape.cs", "lost is null || IsOfFramework(level)", "lost is null || level.IsAbstract")),
    ];

    public static TheoryData<string> Mutants => [.. AllMutants.Select(static mutant => mutant.Name)];

    [Fact]
    public void In_any_order_of_writes_a_state_is_stored_whole_or_refused_with_its_member() =>
        Assert.Null(FindViolation(typeof(BinaryStates)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    public void A_mutant_of_the_check_is_caught(string name) => Assert.Contains(
        "was lost",
        FindViolation(MutantBuilder.Build(AllMutants.Single(mutant => mutant.Name == name), typeof(BinaryStates))),
        StringComparison.Ordinal);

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
            $$"""{"Lines":[{{Start}}-3},{{Start}}-2147483648}],"Totals":[{"Key":"net","Value":0.5}],""" +
            """
            "At":"2026-12-21T14:05:00.0000000+01:00","Extra":{"Content":[9223372036854775807]},"Day":5,"Paid":null}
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
    private static string? FindViolation(Type writer)
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var (random, binary) = (new Random(seed), Activator.CreateInstance(writer, new FieldJson(), Services));
            for (var step = 0; step < 20; step++)
            {
                var note = random.Next(3) == 0 ? "note" : null;
                var (content, isLost) = random.Next(6) switch
                {
                    0 => (new Posting(note, 1, default), false),
                    1 => (new Forgetful { Note = note }, note is not null),
                    2 => (new List<Forgetful> { new() { Note = note } }, note is not null),
                    3 => (new ForgetfulList { new() { Note = note } }, note is not null),
                    4 => (new Unmarked { Note = note }, note is not null),
                    _ => ((object)new Heir { Note = note }, note is not null),
                };
                var refusal = Record.Exception(() => writer.GetMethod("Write")!.MakeGenericMethod(typeof(Crate)).Invoke(
                    binary, BindingFlags.DoNotWrapExceptions, null, [new Crate { Content = content }, null], null));
                var isNamed = refusal?.Message.Contains(".Note is", StringComparison.Ordinal) == true;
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
