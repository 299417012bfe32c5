using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Storage;
using TypeShape = CasPaxos.Orleans.EventSourcing.TypeShape;

namespace CasPaxos.Queries.Tests;

/// <summary>What is stored means the same in every culture, and to every query.</summary>
public sealed class StoredTextTests
{
    private enum Signed
    {
        Below = -1,
    }

    [Fact]
    public void The_shape_of_a_snapshot_is_valid_whichever_culture_has_hashed_it()
    {
        var signs = CultureInfo.GetCultures(CultureTypes.AllCultures).Select(one => one.NumberFormat.NegativeSign);
        CultureInfo.CurrentCulture = new("sv-SE");

        Assert.Equal(Hash("-1"), TypeShape.Of(typeof(Signed)));
        Assert.All(signs.Distinct(), sign => Assert.True(Matches($"{sign}1"), Uri.EscapeDataString(sign)));
        Assert.False(Matches("1"));

        static bool Matches(string constant) => TypeShape.Matches(TypeShape.NameOf(typeof(Signed)), Hash(constant));

        static long Hash(string constant) =>
            BitConverter.ToInt64(SHA256.HashData(Encoding.UTF8.GetBytes($"System.Enum;Below={constant}")));
    }

    [Theory]
    [InlineData("""{"A":{"$id":"2","N":1},"B":[{"$ref":"2"}]}""", """{"A":{"N":1},"B":[{"N":1}]}""")]
    [InlineData("""{"A":{"$id":"2","$values":[1]},"B":{"$ref":"2"}}""", """{"A":[1],"B":[1]}""")]
    [InlineData(
        """{"$id":"1","A":{"$id":"2","Up":{"$ref":"1"}},"B":{"$ref":"2"}}""",
        """{"$id":"1","A":{"Up":{"$ref":"1"}},"B":{"Up":{"$ref":"1"}}}""")]
    [InlineData("""{"$id":"1","A":{"$ref":"mine"},"B":{}}""", """{"A":{"$ref":"mine"},"B":{}}""")]
    public void A_query_sees_a_shared_object_in_each_place_and_a_cycle_as_a_reference(string stored, string expected) =>
        Assert.Equal(expected, Convert(stored));

    [Fact]
    public void Objects_that_double_at_each_level_do_not_fill_the_memory()
    {
        var stored = Enumerable.Range(1, 60).Aggregate(
            """{"$id":"0"}""", (inner, id) => $$$"""{"$id":"{{{id}}}","A":{{{inner}}},"B":{"$ref":"{{{id - 1}}}"}}""");

        Assert.InRange(Convert(stored).Length, 1_000_000, 2_000_000);
    }

    private static string Convert(string stored) => Encoding.UTF8.GetString(
        StateJson.TryConvert(new GrainStateRecord(false, null, Encoding.UTF8.GetBytes(stored)))!.Value.Span);
}
