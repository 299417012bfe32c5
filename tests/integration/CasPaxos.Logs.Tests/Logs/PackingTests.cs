using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Logs.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Testing;

namespace CasPaxos.Logs.Tests.Logs;

public sealed class PackingTests
{
    private const string Sample = "tests/integration/CasPaxos.Migration.Tests/Samples/packed-format-1/entries";

    [Theory]
    [InlineData("orleans/events", true, true)]
    [InlineData("orleans/events", false, false)]
    [InlineData("orders", true, false)]
    public async Task Only_the_logs_of_silos_are_packed_and_every_reader_gets_the_same(string name, bool may, bool does)
    {
        var logs = new MemoryLogs();
        var parts = new PartStore(logs.Registers, PartStore.Of(logs.Registers).Registers) { Packs = may };
        var context = new LogContext(logs.Registers, parts, new LogOptions(), TaskScheduler.Default, Guid.NewGuid);
        await using var client = new LogClient(context, coordinator: null);

        await client.GetLog(name).AppendAsync(MemoryLogs.Numbered(0, count: 100));
        await client.GetLog(name).AppendAsync(MemoryLogs.Numbered(100, count: 2, bytes: 1_000_000));

        Assert.Equal(MemoryLogs.Numbers(50, 102), await MemoryLogs.TextsAsync(logs.Open(name), from: 50));
        Assert.Equal(1_025_600, (await logs.Open(name).ReadAsync(101).SingleAsync()).Offset);
        Assert.Equal(does, logs.Acceptors.Max(static acceptor => acceptor.Counts.Bytes) < 100_000);
    }

    [Fact]
    public void The_sample_is_read_but_not_beyond_the_size_of_its_batch_and_not_as_plain_entries()
    {
        var content = File.ReadAllBytes(Checkout.PathOf(Sample));
        var batch = new Batch(Guid.NewGuid(), default, Count: 10, Bytes: 2560, default, new Blob(content));

        var entries = SegmentFormat.DecodeEntries(batch, content, 0, int.MaxValue);

        Assert.Equal(MemoryLogs.Numbers(0, 10), entries.Select(MemoryLogs.Text));
        Assert.Throws<FormatException>(() => SegmentFormat.DecodeEntries(batch with { Bytes = 2000 }, content, 0, 1));
        Assert.Throws<FormatException>(() => new ByteReader(content).Bytes());
    }

    [Fact]
    public void Values_of_any_size_and_noise_come_back_or_stay_unpacked()
    {
        var (random, packedCount) = (new Random(1), 0);
        for (var i = 0; i < 500; i++)
        {
            var (plain, letters) = (new byte[random.Next(1 << random.Next(8, 18))], 1 << random.Next(1, 9));
            random.GetItems([.. Enumerable.Range(0, letters).Select(static one => (byte)one)], plain.AsSpan());
            if (Packing.TryPack(plain, room: 3) is { } packed)
            {
                packedCount++;
                Assert.True(plain.Length >= 1024 && letters < 64 && packed.Length < (plain.Length * 0.7) + 8);
                Assert.Equal(plain, Packing.TryUnpack(packed.AsSpan(3), plain.Length));
                Assert.Null(Packing.TryUnpack(packed.AsSpan(3), plain.Length - 1));
                Assert.Null(Packing.TryUnpack(packed.AsSpan(3, random.Next(packed.Length - 3)), plain.Length));
            }
        }

        Assert.InRange(packedCount, 100, 400);
    }
}
