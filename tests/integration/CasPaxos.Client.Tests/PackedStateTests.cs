using System.Text;
using CasPaxos.Changes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Client.Tests;

/// <summary>Disks hold states compressed, and readers never notice.</summary>
public sealed class PackedStateTests
{
    private static readonly RegisterKey Key = new("grains/shop/page/1/text");
    private static readonly ImportOptions Import = new("a test", LeftOut: []);

    private readonly RegisterClient _registers = NewCluster();

    [Fact]
    public async Task Reads_listings_refusals_and_exports_give_a_format_byte_flags_and_the_output_of_the_serializer()
    {
        var state = StateOf(5000);
        await _registers.PutAsync(Key, state.Encode(packs: true));

        using var export = new ExportReader(await ExportAsync(keepsPacked: false));
        ReadOnlyMemory<byte>[] values =
        [
            ValueOf(await _registers.GetAsync(Key)),
            ValueOf(await _registers.GetSealedAsync(Key)),
            ValueOf(await _registers.ReadPossiblyStaleAsync(Key)),
            Assert.IsType<Outcome.Refused>(await _registers.CreateAsync(Key, default)).Current.Payload,
            (await _registers.ListAsync(new ListQuery("grains/") { WithValues = true })).Registers.Single().Value,
            export.ReadAll().Single().Value!.Value,
        ];

        Assert.All(values, value => Assert.Equal([1, 0, .. state.Payload.Span], value.ToArray()));
        Assert.InRange((await ReadStoredAsync(_registers)).Length, 1, 500);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_restore_stores_the_compressed_form_and_an_import_recognises_it(bool isFilePacked, bool expires)
    {
        var stored = (expires ? new ExpiryMark(7, 3600, 0) : default).Attach(StateOf(5000).Encode(packs: true));
        await _registers.PutAsync(Key, stored);
        var file = await ExportAsync(isFilePacked);
        var target = NewCluster();

        var restored = await ImportAsync(target, file, Import with { IsRestore = true, AcceptLoss = true });
        var imported = await ImportAsync(_registers, file, Import);

        Assert.Equal((ImportResult.Created, ImportResult.Unchanged), (restored, imported));
        Assert.Equal(stored.ToArray(), await ReadStoredAsync(target));
        Assert.Equal(stored.Length, (await ReadStoredAsync(_registers)).Length);
    }

    [Fact]
    public async Task A_file_from_before_the_compression_is_no_conflict()
    {
        await _registers.PutAsync(Key, StateOf(5000).Encode());
        var file = await ExportAsync(keepsPacked: false);
        await _registers.PutAsync(Key, StateOf(5000).Encode(packs: true));

        Assert.Equal(ImportResult.Unchanged, await ImportAsync(_registers, file, Import));
    }

    [Fact]
    public async Task The_tools_give_a_state_above_a_mebibyte_whole()
    {
        var state = StateOf(3 * LargeValues.InlineBytes);
        await _registers.PutAsync(Key, state.Encode(packs: true));

        var read = await PackedState.CompleteAsync(_registers, Key, await _registers.GetAsync(Key), default);

        Assert.True(ValueOf(read).Span.SequenceEqual(state.Encode()));
        Assert.Equal(Encoding.UTF8.GetString(state.Payload.Span), await _registers.GetStateAsJsonAsync(Key));
    }

    [Fact]
    public async Task A_page_keeps_its_limit_of_bytes_and_the_listing_loses_no_state()
    {
        var keys = Enumerable.Range(10, 12).Select(i => new RegisterKey($"grains/shop/page/{i}/text")).ToList();
        await Task.WhenAll(keys.Select(key => _registers.PutAsync(key, StateOf(1_000_000).Encode(packs: true))));
        var query = new ListQuery("") { WithValues = true };

        Assert.Equal(5, (await _registers.ListAsync(query)).Registers.Count);
        Assert.Equal(keys, await _registers.ListAllAsync(query).Select(one => one.Key).ToListAsync());
    }

    [Fact]
    public async Task The_same_bytes_in_a_register_of_the_application_stay_as_they_are()
    {
        var value = StateOf(5000).Encode(packs: true);
        await _registers.PutAsync(new("copies/1"), value);

        Assert.Equal(value, ValueOf(await _registers.GetAsync(new("copies/1"))).ToArray());
    }

    [Fact]
    public void Random_records_convert_both_ways_and_no_damage_changes_what_the_storage_reads()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var record = StateOf(random.Next(1100, 9000)) with
            {
                FullName = random.Next(2) == 0 ? null : new string('n', random.Next(1, 2000)),
                Shape = new byte[random.Next(2) * random.Next(50)],
            };
            var mark = random.Next(2) == 0 ? default : new ExpiryMark(7, 3600, seed);
            var packed = mark.Attach(record.Encode(packs: true)).ToArray();
            var plain = mark.Attach(record.Encode()).ToArray();

            Assert.True(plain.AsSpan().SequenceEqual(PackedState.TryUnpack(Key.Text, packed)), $"Seed {seed}");
            Assert.True(packed.AsSpan().SequenceEqual(PackedState.TryPack(plain)), $"Seed {seed}");
            packed[random.Next(Math.Min(packed.Length, 48))] = (byte)random.Next(256);
            Assert.True(TryRead(packed) == TryRead(PackedState.TryUnpack(Key.Text, packed) ?? packed), $"Seed {seed}");
        }
    }

    [Theory]
    [InlineData("""{"$id":"1","$type":"A","L":{"$type":"L","$values":[1,{"$id":"2"}]}}""", """{"L":[1,{}]}""")]
    [InlineData("""{"A":{"$id":"2","$type":"B"},"B":{"$ref":"2"}}""", """{"A":{"$id":"2"},"B":{"$ref":"2"}}""")]
    [InlineData("""{"B":{"$type":"System.Byte[]","$value":"AQI="}}""", """{"B":"AQI="}""")]
    [InlineData("""{"$id":"1","$type":"D","$type":"mine","$id":"x"}""", """{"$type":"mine","$id":"x"}""")]
    [InlineData("""{ "a\"ü": 1.10, "b": "\ud800" }""", """{"a\"ü":1.10,"b":"\ud800"}""")]
    public async Task JSON_comes_without_the_metadata_of_the_serializer(string stored, string expected)
    {
        await _registers.PutAsync(Key, new GrainStateRecord(false, null, Encoding.UTF8.GetBytes(stored)).Encode());

        Assert.Equal(expected, await _registers.GetStateAsJsonAsync(Key));
    }

    private static string? TryRead(byte[] value)
    {
        try
        {
            return Convert.ToBase64String(GrainStateRecord.Parse(Key, value).Encode());
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static GrainStateRecord StateOf(int letters) =>
        new(Cleared: false, FullName: null, Encoding.UTF8.GetBytes($"\"{new string('a', letters)}\""));

    private static ReadOnlyMemory<byte> ValueOf(Outcome read) => Assert.IsType<Outcome.Applied>(read).Current.Payload;

    private static async Task<byte[]> ReadStoredAsync(RegisterClient cluster) => ValueOf(await cluster.ExecuteAsync(
        Key, RegisterClient.NewOperation(new Change.Read()) with { KeepsPacked = true }, timeout: null)).ToArray();

    private static RegisterClient NewCluster()
    {
        var one = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        return new(one, [new MemoryAcceptor(one.Incarnations[0], one)], options: new() { Timeout = new(0, 1, 0) });
    }

    private static async Task<ImportResult> ImportAsync(RegisterClient cluster, Stream file, ImportOptions options)
    {
        var importer = await Importer.CheckAsync(cluster, file, new(file, null, null, default), options, default);
        await importer.RunAsync(new Pace(cluster.Time), default).CountAsync();
        return importer.Summary.Counts.Single(count => count.Value > 0).Key;
    }

    private async Task<Stream> ExportAsync(bool keepsPacked)
    {
        using var tally = new ExportTally();
        var file = new MemoryStream();
        var pace = new Pace(_registers.Time);
        var writer = new ExportWriter(file, tally) { KeepsPacked = keepsPacked };
        await writer.BeginAsync(await Exporter.DescribeAsync(_registers, ExportKind.Export, "", default), default);
        await writer.FinishAsync(Exporter.ReadAsync(_registers, "", after: null, pace), pace, default);
        return file;
    }
}
