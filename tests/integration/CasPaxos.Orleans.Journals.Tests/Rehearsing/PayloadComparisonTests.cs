using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.Options;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests.Rehearsing;

public sealed class PayloadComparisonTests
{
    private static readonly IGrainStorageSerializer Plain = new JournalSilos.LenientSerializer();

    private static readonly JsonGrainStorageSerializer Usual = new(new(Options.Create(
        new OrleansJsonSerializerOptions
        {
            JsonSerializerSettings = { SerializationBinder = new DefaultSerializationBinder() },
        })));

    [Theory]
    [InlineData("""{"Count":1}""", "")]
    [InlineData("""{"Count":0,"Gone":null}""", "")]
    [InlineData("""{"Gone":5,"Too":{"secret":1}}""", "Dropped Gone, Dropped Too")]
    [InlineData("""{"Fax":1,"Lines":[{"Fax":1}]}""", "Dropped Fax")]
    [InlineData("""{"Hidden":5}""", "Dropped Hidden")]
    [InlineData("""{"Shown":5}""", "Dropped Shown")]
    [InlineData("""{"Count":1,"Twice":7}""", "Recomputed Twice")]
    [InlineData("""{"Ratio":2}""", "")]
    [InlineData("""{"Ratio":0.123456789012}""", "Changed Ratio")]
    [InlineData("""{"When":"2026-01-02T03:04:05Z"}""", "")]
    [InlineData("""{"Tags":["c","a","b","e","d"]}""", "")]
    [InlineData("""{"Tags":["a","a"]}""", "Changed Tags")]
    [InlineData("""{"Undo":[1,2]}""", "Changed Undo[]")]
    [InlineData("""{"Lines":[{"Price":1},{"Price":2,"Gone":1}]}""", "Dropped Lines[].Gone")]
    [InlineData("""{"ByName":{"secret":{"Gone":1}}}""", "Dropped ByName[].Gone")]
    [InlineData("""{"Next":{"Next":{"Gone":1}}}""", "Dropped Gone")]
    [InlineData("""{"ann@example.com":1}""", "Dropped []")]
    [InlineData("""{"Count":"secret"}""", "Unreadable Count")]
    [InlineData("""{"ByName":{"se.cret":{"Price":"secret"}}}""", "Unreadable ByName[].Price")]
    [InlineData("""{"Lines":[{},{"Price":[]}]}""", "Unreadable Lines[].Price")]
    public void Both_serializers_name_the_member_without_keys_or_values(string stored, string expected)
    {
        Assert.Equal(expected, Find(Usual, stored));
        Assert.Equal(expected, Find(Plain, stored));
    }

    [Theory]
    [InlineData("""{"count":3}""", "", "Dropped count")]
    [InlineData("""{"Count":"3"}""", "", "Unreadable Count")]
    [InlineData("""{"Day":"Monday"}""", "", "Unreadable Day")]
    public void The_serializer_decides_what_is_read(string stored, string usual, string plain) =>
        Assert.Equal((usual, plain), (Find(Usual, stored), Find(Plain, stored)));

    [Fact]
    public void Shared_objects_and_cycles_are_followed_although_their_ids_change()
    {
        var line = new Line { Price = 3 };
        var order = new Order { Lines = [line, line], ByName = new() { ["a"] = line } };
        order.Next = order;
        var stored = $"{Usual.Serialize(order)}".Replace("$id\":\"", "$id\":\"7").Replace("$ref\":\"", "$ref\":\"7");

        Assert.Equal("", Find(Usual, stored));
        Assert.Equal("Dropped Lines[].Cost", Find(Usual, stored.Replace("Price", "Cost")));
    }

    [Fact]
    public void A_member_that_a_derived_class_has_removed_may_go_only_there() => Assert.Equal(
        "Dropped ByName[].Wrapping",
        Find(Plain, """{"Lines":[{"$type":"gift","Wrapping":1,"Fax":1}],"ByName":{"a":{"Wrapping":1}}}"""));

    [Fact]
    public void A_class_that_is_gone_is_named() => Assert.Equal(
        [new(LossKind.Unreadable, "Refunded", "")],
        PayloadComparison.FindLosses<object>(Usual, """{"$type":"Shop.Refunded, Shop"}"""u8.ToArray()));

    [Fact]
    public void Another_format_counts_as_kept_only_if_its_bytes_stay()
    {
        Assert.Empty(PayloadComparison.Compare(typeof(Order), new byte[] { 1, 200 }, new byte[] { 1, 200 }));
        Assert.Equal(
            [new(LossKind.Unchecked, "Order", "")],
            PayloadComparison.Compare(typeof(Order), new byte[] { 1, 200 }, new byte[] { 1 }));
    }

    [Fact]
    public void An_unknown_member_is_found_wherever_it_is_and_a_missing_one_is_no_loss()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var (random, serializer) = (new Random(seed), seed % 2 == 0 ? Usual : Plain);
            var stored = JsonNode.Parse(serializer.Serialize(NewOrder(random, depth: 3)))!;
            var lines = LinesIn(stored).ToList();

            lines[random.Next(lines.Count)].Remove("Price");
            Assert.Equal((seed, ""), (seed, Find(serializer, stored.ToJsonString())));

            lines[random.Next(lines.Count)]["Gone"] = 1;
            Assert.Matches(@"^\d+ Dropped (Lines|ByName)\[]\.Gone$", $"{seed} {Find(serializer, $"{stored}")}");
        }
    }

    private static string Find(IGrainStorageSerializer serializer, string stored) => string.Join(
        ", ",
        PayloadComparison.FindLosses<Order>(serializer, Encoding.UTF8.GetBytes(stored))
            .Select(loss => $"{loss.Kind} {loss.Member}"));

    private static Order NewOrder(Random random, int depth) => new()
    {
        Count = random.Next(3),
        Ratio = random.NextSingle(),
        Tags = [.. Enumerable.Range(0, random.Next(5)).Select(_ => $"{random.Next()}")],
        Lines = [.. Enumerable.Range(1, random.Next(1, 4)).Select(price => new Line { Price = price })],
        ByName = Enumerable.Range(1, random.Next(3)).ToDictionary(key => $"k{key}", key => new Line { Price = key }),
        Next = random.Next(depth) == 0 ? null : NewOrder(random, depth - 1),
    };

    private static IEnumerable<JsonObject> LinesIn(JsonNode? node) => node switch
    {
        JsonObject line when line.ContainsKey("Price") => [line],
        JsonObject other => other.SelectMany(member => LinesIn(member.Value)),
        JsonArray items => items.SelectMany(LinesIn),
        _ => [],
    };

    [RemovedMembers("Wrapping")]
    public sealed class Gift : Line;

    [RemovedMembers("Fax"), System.Text.Json.Serialization.JsonDerivedType(typeof(Gift), "gift")]
    public class Line
    {
        public decimal Price { get; set; }
    }

    public sealed class Order
    {
        private int _shown;

        public int Count { get; set; }

        public int Twice => 2 * Count;

        public int Hidden { get; private set; }

        public int Shown => _shown;

        public float Ratio { get; set; }

        public DayOfWeek Day { get; set; }

        public DateTimeOffset When { get; set; }

        public ImmutableHashSet<string>? Tags { get; set; }

        public Stack<int>? Undo { get; set; }

        public List<Line> Lines { get; set; } = [];

        public Dictionary<string, Line> ByName { get; set; } = [];

        public Order? Next { get; set; }

        public void Raise() => Hidden = ++_shown;
    }
}
