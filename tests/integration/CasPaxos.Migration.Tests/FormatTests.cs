using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Migration.Tests;

public sealed class FormatTests
{
    private const string Id = "000102030405060708090A0B0C0D0E0F";

    private static readonly RegisterKey Key = new("greeting");
    private static readonly Ballot Accepted = new(7, new ProposerId(new Guid(Id)));

    /// <summary>Samples/make.sh writes formats.txt from the code that has written the sample.</summary>
    [Fact]
    public void Every_format_number_has_a_sample()
    {
        var sampled = Directory.GetFiles(Sample.PathOf(), "formats.txt", SearchOption.AllDirectories)
            .SelectMany(File.ReadLines).ToHashSet();

        var formats = (
            from file in Directory.EnumerateFiles(Checkout.PathOf("src"), "*.cs", SearchOption.AllDirectories)
            from Match number in Regex.Matches(
                File.ReadAllText(file), "const (?:int|byte) (?:Map|Weights)?Format(?:Now|Version)? = ([0-9]+);")
            select $"{Path.GetFileNameWithoutExtension(file)} {number.Groups[1]}").ToList();

        Assert.True(
            formats.TrueForAll(sampled.Contains),
            $"No sample has these formats: {string.Join(", ", formats.Except(sampled))}. Add a migration from the " +
            "format before, commit, run Samples/make.sh for this commit, and open the new sample in a test.");

        // A constant that was renamed would escape the check above.
        Assert.Equal([], File.ReadLines(Sample.PathOf(Sample.Second, "formats.txt")).Select(line => line.Split(' ')[0])
            .Except(formats.Select(format => format.Split(' ')[0])));
    }

    [Fact]
    public void The_settings_of_self_healing_are_read_and_those_of_a_later_format_are_refused()
    {
        var stored = File.ReadAllBytes(Sample.PathOf("healing-format-1", "record.json"));
        var end = new DateTimeOffset(2026, 12, 1, 10, 0, 0, TimeSpan.Zero);

        var record = HealingRecord.Decode(stored);

        Assert.Equal(["http://db3:7070"], record.Spares);
        Assert.Equal((false, true), (record.IsActive(end.AddSeconds(-1)), record.IsActive(end)));
        Assert.Equal((false, 0, 0), (record.Grows, record.SparesKept, record.Draining.Count));
        Assert.Equal(stored[..^2], Documents.Write(record)[..(stored.Length - 2)]); // The fields of growth follow.
        Assert.Throws<InvalidOperationException>(() => HealingRecord.Decode("""{"format":2,"on":true}"""u8));
    }

    [Fact]
    public void A_record_with_a_lifetime_keeps_the_format_and_the_value_of_one_without()
    {
        var stored = File.ReadAllBytes(Sample.PathOf("lifetime-format-1", "record"));

        var record = RecordCodec.Decode(stored);

        Assert.Equal(new Lifetime(Clock: 7, Stamp: 1000, Seconds: 600), record.Lifetime);
        Assert.Equal(("ada", 0), (Encoding.UTF8.GetString(record.Payload.Span), record.Recent.Finalized.Length));
        Assert.Equal(stored, RecordCodec.Encode(record).Bytes.ToArray());
    }

    [Fact]
    public void A_configuration_with_a_map_is_read_in_the_middle_of_its_hand_over()
    {
        var stored = File.ReadAllBytes(Sample.PathOf("configuration-format-2", "record.json"));

        var record = ConfigurationCodec.Decode(stored);

        Assert.Equal([0, 1, 2], record.Configuration.For(new RegisterKey("coordination/locks/a")).All.ToList());
        Assert.Equal([0, 1, 2, 3, 4, 5], record.Configuration.For(Key).All.ToList());
        Assert.Equal(stored, ConfigurationCodec.Encode(record).ToArray());
    }

    [Fact]
    public void A_configuration_with_weights_is_read_in_the_middle_of_their_change()
    {
        var stored = File.ReadAllBytes(Sample.PathOf("configuration-format-3", "record.json"));

        var record = ConfigurationCodec.Decode(stored);

        Assert.Equal([[2, 1, 1, 1], [1, 1, 2, 1]], record.Configuration.Halves.Select(static half => half.Weights));
        Assert.Equal(stored, ConfigurationCodec.Encode(record).ToArray());
    }

    [Theory]
    [InlineData("2026-12-28T03:58:22Z", "basket=apples old=gone")]
    [InlineData("2026-12-28T03:58:31.337Z", "basket=pears")]
    public async Task An_encrypted_continuous_backup_gives_its_moments(string time, string expected)
    {
        var place = new BackupPlace(Sample.PathOf("continuous-format-1"));
        var keys = BackupKeys.Read(Sample.PathOf("continuous-format-1", "key.txt"));
        using var store = new ChainStore(place.Open()) { Keys = keys };

        var choice = new BackupCatalog(place, await store.ListAsync("", default))
            .Choose(DateTimeOffset.Parse(time, CultureInfo.InvariantCulture));
        using var reader = await ChainReader.OpenAsync(store, choice.Chain, new Pace(TimeProvider.System), default);

        var values = reader.Lines.Where(line => line.Key is "basket" or "old")
            .Select(line => $"{line.Key}={Encoding.UTF8.GetString(line.Value!.Value.Span)}");
        Assert.Equal(expected, string.Join(' ', values));
    }

    [Fact]
    public void A_tombstone_of_the_first_layout_loses_only_its_time()
    {
        // Version 300, deleted at 2^14 ms, created at version 1, one round with one id.
        var old = Convert.FromHexString($"0102AC02{Id}808001010101{Id}");

        var converted = FirstLayout.Convert(Key, Accepted, old)!;

        var record = RecordCodec.Decode(converted);
        Assert.Equal(
            (true, 300, new Guid(Id), 1),
            (record.IsTombstone, record.Version, record.CreationId, record.CreationVersion));
        Assert.Equal(new Guid(Id), Assert.Single(record.Recent.Ids).Value);
        Assert.True(new ValueChecksum(Key).IsIntact(converted, Accepted));
    }

    /// <summary>A migration leaves the slots in grain storage without an address.</summary>
    [Fact]
    public void A_verification_reads_a_slot_without_an_address_by_key()
    {
        Member[] members = [new(Guid.NewGuid(), "db0:5432/shop"), new(Guid.NewGuid(), "db1:5432/shop"), new(new(Id))];

        var byKey = CopyReader.WithoutListing(new Configuration(Guid.NewGuid(), 3, members, 2, 2));

        Assert.Equal(default(SlotSet).With(2), byKey);
    }

    [Fact]
    public void Damaged_bytes_give_a_record_with_its_checksums_or_nothing()
    {
        var random = new Random(1);
        var (records, refused) = (0, 0);
        for (var i = 0; i < 5_000; i++)
        {
            var old = Convert.FromHexString(i % 2 == 0 ? $"0102AC02{Id}808001010101{Id}" : $"010102{Id}010101{Id}6869");
            old[random.Next(old.Length)] = (byte)random.Next(256);
            old = random.Next(4) == 0 ? old[..random.Next(old.Length)] : old;

            if (FirstLayout.Convert(Key, Accepted, old) is not { } converted)
            {
                refused++;
                continue;
            }

            records++;
            Assert.True(new ValueChecksum(Key).IsIntact(converted, Accepted));
            Assert.Equal(converted.Length, RecordCodec.Encode(RecordCodec.Decode(converted)).Bytes.Length);
        }

        Assert.True(records > 1_000 && refused > 1_000, $"{records} records, {refused} refused");
    }
}
