using CasPaxos.Logs;
using CasPaxos.Reconfiguration;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

internal sealed record CasPaxosStreamOptions(long CacheBytes, long RetentionBytes, long BacklogBytesMax)
{
    public TimeSpan RetentionAge { get; init; } = TimeSpan.FromDays(1);

    public long HeldBytesMax { get; init; } = long.MaxValue;

    public int Queues { get; init; } = 1;

    public int EventBytesMax { get; init; }

    public TimeSpan PublishTimeout { get; init; }
}

internal sealed record StreamHost(string Cluster, CasPaxosStreamOptions Options, LogClient Logs, TimeProvider Time)
{
    public StreamCatalog Catalog => new(Logs);

    public ProviderName Provider { get; } = new("s", "p");

    public StreamReports Reports { get; } = new();

    public QueueHistories Histories => field ??= new(Time, Reports);

    public Func<StreamId, string?>? Implicit { get; init; }

    public NewSubscriptions? NewSubscriptions { get; init; }

    public Func<Task<(ConfigurationEvent? End, bool IsRunning)>> FindLastImportAsync { get; init; } =
        static () => Task.FromResult<(ConfigurationEvent?, bool)>(default);
}

internal sealed class StreamPublishException(string message, bool mayBeStored) : OrleansException(message)
{
    public bool MayBeStored => mayBeStored;
}

internal static class KeyChecks
{
    public static string? FindProblem(this Func<StreamId, string?> check, StreamId stream) => check(stream);
}

internal sealed class StreamReports
{
    public List<string> Lines { get; } = [];

    public void Failed(QueueName queue, Exception failure, int count) =>
        Lines.Add($"{queue} {count} {failure.Message}");

    public void Replaced(QueueName queue, long lag, long number) => Lines.Add($"{queue} replaced {lag} {number}");

    public void Waits(QueueName queue, string cluster) => Lines.Add($"{queue} waits for {cluster}");

    public void TookOver(QueueName queue, string cluster) => Lines.Add($"{queue} follows {cluster}");
}

/// <summary>An entry of four bytes: its stream, its number of events, and a number that no other entry has.</summary>
internal readonly record struct EventRecord(StreamId Stream, int Count, int Id)
{
    public static EventRecord? TryRead(byte[] data) => new(new(data[0]), data[1], (data[2] << 8) + data[3]);

    public static StreamId StreamOf(byte[] space, byte[] key) => new(Math.Max(space[0], key[0]));

    public static int QueueOf(StreamId stream, int queues) => stream.Number % queues;

    public byte[] Encode() => [Stream.Number, (byte)Count, (byte)(Id >> 8), (byte)Id];
}

internal sealed class EventBatch(
    StreamId stream, QueueEntry entry, int first, QueueToken token, Serializer serializer, StreamCursor cursor)
    : IBatchContainer
{
    public StreamId StreamId => stream;

    public byte[] Record => entry.Record;

    public int First => first;

    public long Index => entry.Index;

    public StreamSequenceToken SequenceToken => token;

    public Serializer Serializer => serializer;

    public Delivery Delivery { get; } = new(cursor);

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() => Enumerable.Range(first, entry.Count - first)
        .Select(place => new Tuple<T, StreamSequenceToken>(
            (T)(object)EventRecord.TryRead(Record)!.Value, new EventSequenceToken(token.SequenceNumber, place)));

    public bool ImportRequestContext() => false;
}
