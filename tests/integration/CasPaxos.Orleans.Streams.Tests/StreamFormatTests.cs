using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Streams.Tests;

public sealed class StreamFormatTests
{
    private const string Samples = "tests/integration/CasPaxos.Migration.Tests/Samples/events-format-1";

    [Fact]
    public void A_record_of_format_1_keeps_its_bytes_and_its_queue()
    {
        var stream = StreamId.Create("ns", "k");
        var record = new EventRecord(stream, 2, new byte[] { 7 }, new byte[] { 8, 9 });

        Assert.Equal(File.ReadAllBytes(Checkout.PathOf($"{Samples}/stream-entry")), record.Encode());
        Assert.Equal(72, EventRecord.QueueOf(stream, 256));
    }

    [Fact]
    public void Any_bytes_are_either_refused_or_read_as_what_encodes_to_them()
    {
        var (random, read) = (new Random(42), 0);
        for (var round = 0; round < 5000; round++)
        {
            var stream = StreamId.Create(Bytes(0), Bytes(1));
            var data = new EventRecord(stream, 1 + random.Next(9), Bytes(0), Bytes(0)).Encode();
            Assert.Equal(data, EventRecord.TryRead(data)?.Encode());

            data[random.Next(data.Length)] = (byte)random.Next(256);
            data = data[..random.Next(data.Length / 2, data.Length + 1)];
            if (EventRecord.TryRead(data) is { } record)
            {
                Assert.Equal(data, record.Encode());
                read++;
            }
        }

        Assert.InRange(read, 100, 4900);

        byte[] Bytes(int least) => [.. Enumerable.Range(0, random.Next(least, 20)).Select(_ => (byte)random.Next(256))];
    }

    [Fact]
    public void Names_of_any_text_are_found_again_in_their_logs()
    {
        var letter = new LetterName(new QueueName(new ProviderName("a/b %2F", "ü/ "), 12), 345);

        Assert.Equal(letter, LetterName.FromLog(letter.Log));
        Assert.Equal(letter, LetterName.Parse(letter.Queue.Provider, " 12-345\n"));
        Assert.Equal(letter.Queue, QueueName.FromLog(letter.Queue.Log));
    }

    [Theory]
    [InlineData(8, 3)]
    [InlineData(2, 5)]
    [InlineData(256, 7)]
    public void No_silo_gets_more_than_its_share_of_the_queues(int queues, int silos)
    {
        var owners = QueueMap.Assign("events", queues, [.. Enumerable.Range(0, silos).Select(static n => $"S{n}")]);

        Assert.Equal(queues, owners.Length);
        Assert.Equal((queues + silos - 1) / silos, owners.CountBy(static silo => silo).Max(static one => one.Value));
    }
}
