using System.Text;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>The JSON text of a configuration.</summary>
public sealed class ConfigurationCodecTests
{
    /// <summary>Clusters store this text. It may only change together with the format.</summary>
    private const string Text =
        """
        {"format":1,"cluster":"00000384-0000-0000-0000-000000000000","epoch":4,
        "members":[{"incarnation":"000003e9-0000-0000-0000-000000000000","since":0},
        {"incarnation":"00000065-0000-0000-0000-000000000000","address":"db5:5432/Ä","since":4},
        {"incarnation":"000003eb-0000-0000-0000-000000000000","since":0},
        {"incarnation":"00000064-0000-0000-0000-000000000000","since":2}],
        "halves":[{"slots":[0,2,3],"prepare":2,"accept":2},{"slots":[0,1,2,3],"prepare":4,"accept":1}],
        "floors":{"counter":7,"proposer":"00000001-0000-0000-0000-000000000000","version":5},
        "change":{"id":"000001f4-0000-0000-0000-000000000000","by":"ada","rewritten":41,
        "floors":{"counter":0,"proposer":"00000000-0000-0000-0000-000000000000","version":9},"through":"\u0000m"}}
        """;

    private static readonly ConfigurationRecord Record = new ConfigurationRecord(
            Cluster(3).BeginChange(added: Store(100), removed: 1).Finish(new Floors(B(7), 5)))
        .Begin(new ChangeProgress(Id(500), "ada"), new Member(Id(101), "db5:5432/Ä"), prepareQuorum: 4, acceptQuorum: 1)
        .Advance(null, 1, default)
        .Advance(new RegisterKey("\0m"), 40, new Floors(Ballot.Zero, 9));

    [Fact]
    public void A_record_has_exactly_this_text()
    {
        var text = Encoding.UTF8.GetString(ConfigurationCodec.Encode(Record));

        Assert.Equal(Text.ReplaceLineEndings(""), text);
    }

    [Fact]
    public void A_record_is_read_as_it_was_written()
    {
        ConfigurationRecord[] records = [Record, Record.Abort(), Record.Finish(default), new(Cluster(9))];

        Assert.All(records, record =>
        {
            var read = ConfigurationCodec.Decode(ConfigurationCodec.Encode(record));

            Assert.True(read.Configuration.IsSameAs(record.Configuration));
            Assert.Equal(record.Change, read.Change);
        });
    }

    [Fact]
    public void Another_format_is_refused_with_its_number()
    {
        var newer = Encoding.UTF8.GetBytes("""{"format":4,"cluster":"a name"}""");

        var failure = Assert.Throws<RecordFormatException>(() => ConfigurationCodec.Decode(newer));

        Assert.Contains("has format 4", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"halves\"", "\"halfs\"")]
    [InlineData("\"members\":[{", "\"members\":[null,{")] // Slot 0 has no store, and slot 4 is in no half.
    [InlineData("[0,2,3]", "[32,2,3]")]
    [InlineData("[0,2,3]", "null")]
    [InlineData("\"prepare\":2", "\"prepare\":1")]
    [InlineData("\"floors\":{\"counter\":7", "\"floors\":null,\"x\":{\"counter\":7")]
    [InlineData("\"epoch\":4", "\"epoch\":0")]
    [InlineData("{\"format\"", "[{\"format\"")]
    public void Damaged_text_is_refused(string part, string damage)
    {
        var text = Text.ReplaceLineEndings("");
        Assert.Contains(part, text, StringComparison.Ordinal);
        var damaged = Encoding.UTF8.GetBytes(text.Replace(part, damage, StringComparison.Ordinal));

        Assert.Throws<RecordFormatException>(() => ConfigurationCodec.Decode(damaged));
    }

    // The progress of a change must find room, whatever the keys of the registers are.
    [Fact]
    public void Only_the_beginning_of_a_change_can_be_too_large()
    {
        var longest = new RegisterKey(new string('\u0001', RegisterKey.BytesMax));
        var greatest = new Floors(new Ballot(long.MaxValue, P1), long.MaxValue);

        var begun = Enumerable.Range(900, 101).Select(BeginWithAddresses).ToLookup(Fits);

        Assert.NotEmpty(begun[false]);
        Assert.NotEmpty(begun[true]);
        Assert.All(begun[true], change => Assert.True(Fits(change.Advance(longest, int.MaxValue, greatest))));
    }

    private static ConfigurationRecord BeginWithAddresses(int length)
    {
        var members = Enumerable.Range(1, 9).Select(one => new Member(Id(one), new string('€', length)));
        var configuration = new Configuration(Id(900), 1, [.. members], [new Half(SlotSet.First(9), 5, 5)], default);
        return new ConfigurationRecord(configuration).Begin(new ChangeProgress(Id(500), "ada"), prepareQuorum: 6);
    }

    private static bool Fits(ConfigurationRecord record)
    {
        try
        {
            return ConfigurationCodec.Encode(record).Length <= ConfigurationCodec.BytesMax;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
