using CasPaxos.Orleans.Admin;

namespace CasPaxos.Client.Tests;

/// <summary>Which keys can be restored from the table of Orleans' ADO.NET storage.</summary>
public sealed class StockKeyTests
{
    private const string Digits = "12345678901234567890123456789012";

    public static TheoryData<string> Texts => [.. AdoNetSource.Texts];

    public static TheoryData<string> Lossy => [.. AdoNetSource.Lossy];

    [Theory]
    [MemberData(nameof(Texts))]
    public void A_text_that_is_kept_is_found(string text) =>
        Assert.Equal(new KeyMatch.Fits(IdSpan.Create(text)), Stored(text).Match(KeyKind.String, StockHasher.Default));

    [Theory]
    [MemberData(nameof(Lossy))]
    public void A_text_that_is_not_kept_is_not_guessed(string text) =>
        Assert.IsType<KeyMatch.CannotTell>(Stored(text).Match(KeyKind.String, StockHasher.Default));

    [Theory]
    [InlineData("5", KeyKind.Integer)]
    [InlineData("5+x", KeyKind.IntegerAndString)]
    [InlineData(Digits, KeyKind.Guid)]
    [InlineData(Digits + "+x", KeyKind.GuidAndString)]
    [InlineData("00000000000000000000000000000005", KeyKind.Guid)]
    internal void A_number_is_of_one_kind_only(string key, KeyKind kind)
    {
        KeyKind[] numbers = [KeyKind.Integer, KeyKind.IntegerAndString, KeyKind.Guid, KeyKind.GuidAndString];

        var fitting = numbers.Where(other => Stored(key).Match(other, StockHasher.Default) is KeyMatch.Fits);

        Assert.Equal([kind], fitting);
        Assert.Equal(new KeyMatch.Fits(IdSpan.Create(key)), Stored(key).Match(kind, StockHasher.Default));
    }

    [Theory]
    [InlineData("x", "x")]
    [InlineData("0+x", "x")] // The difference is lost.
    [InlineData("12", null)]
    [InlineData("00000000000000000000000000000005", null)] // It may also be 5.
    [InlineData(Digits, Digits)]
    public void Without_a_hash_that_is_known_the_likely_text_is_taken_and_no_number(string key, string? text)
    {
        var stored = Stored(key) with { Hash = 7 };

        Assert.IsType<KeyMatch.Differs>(stored.Match(KeyKind.String, StockHasher.Default));
        Assert.Equal(
            text is null ? null : new KeyMatch.Fits(IdSpan.Create(text)),
            stored.Match(KeyKind.String, StockHasher.Other) as KeyMatch.Fits);
    }

    [Theory]
    [InlineData("12", "12", "12")]
    [InlineData("0Ada", "ada", "ADA")]
    [InlineData("0c+Xy", "c+Xy", "C+Xy")]
    [InlineData("00+x", "0+x", "0+x")]
    [InlineData("aBCDEF00000000000000000000000001+Xy", "abcdef00000000000000000000000001+Xy",
        "ABCDEF00000000000000000000000001+Xy")]
    [InlineData("Grace", "Grace", "Grace")] // Not a number, so it stays as it is.
    public void Who_knows_how_the_application_writes_numbers_may_say_so(string key, string lower, string upper)
    {
        var stored = Stored(key);

        Assert.Equal(new KeyMatch.Fits(IdSpan.Create(lower)), Match(KeyKind.StringLower));
        Assert.Equal(new KeyMatch.Fits(IdSpan.Create(upper)), Match(KeyKind.StringUpper));
        Assert.Equal(Stored(lower), stored); // The same row.

        KeyMatch Match(KeyKind kind) => stored.Match(kind, StockHasher.Default, digits: 1);
    }

    [Theory]
    [InlineData("01234", KeyKind.StringLower, null, false)]
    [InlineData("01234", KeyKind.String, 5, true)]
    [InlineData("123456+x", KeyKind.String, 5, true)]
    [InlineData("00ada+X", KeyKind.StringLower, 5, true)]
    [InlineData("00ada", KeyKind.String, 5, false)]
    internal void A_text_that_looks_like_a_number_needs_its_width(string key, KeyKind kind, int? digits, bool fits) =>
        Assert.Equal(
            fits ? new KeyMatch.Fits(IdSpan.Create(key)) : null,
            Stored(key).Match(kind, StockHasher.Default, digits) as KeyMatch.Fits);

    [Fact]
    public void A_blank_extension_is_of_no_compound_key() =>
        Assert.IsType<KeyMatch.Differs>(Stored("5+ ").Match(KeyKind.IntegerAndString, StockHasher.Default));

    private static StockKey Stored(string key) => StockKey.Of(IdSpan.Create(key));
}
