using System.Collections.Immutable;
using CasPaxos.Logs.Rules;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Formats;

/// <summary>
/// The stored form of segments, batches and entries. A segment always gives the same bytes (rule 37).
/// </summary>
internal static class SegmentFormat
{
    public const int Format = 1;

    /// <summary>Indexes, offsets and chunk numbers stay below this, so that no sum of them overflows.</summary>
    public const long CounterMax = 1L << 62;

    public static ReadOnlyMemory<byte> Encode(Segment segment)
    {
        var writer = new ByteWriter(segment.Size + 64);
        writer.Number(Format);
        writer.List(segment.Batches, Write);
        return writer.Written;
    }

    /// <exception cref="FormatException">The bytes are damaged, or have another format.</exception>
    public static Segment Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        reader.RequireFormat(Format);
        var segment = ReadSegment(reader);
        reader.End();
        RequireOrder(segment.Batches);
        return segment;
    }

    /// <summary>Encodes the entries of a batch, each with its length.</summary>
    public static ReadOnlyMemory<byte> EncodeEntries(IReadOnlyList<ReadOnlyMemory<byte>> entries)
    {
        var writer = new ByteWriter(entries.Sum(static entry => ByteWriter.SizeOf(entry.Length) + entry.Length));
        foreach (var entry in entries)
        {
            writer.Bytes(entry.Span);
        }

        return writer.Written;
    }

    /// <summary>Returns the entries of a batch from an index on. They refer to the given bytes.</summary>
    /// <exception cref="FormatException">The bytes do not fit the batch.</exception>
    public static List<LogEntry> DecodeEntries(Batch batch, ReadOnlyMemory<byte> content, long from, int maxCount)
    {
        content = PackedEntries.Open(batch, content);
        var (reader, offset, entries) = (new ByteReader(content), batch.Start.Offset, new List<LogEntry>());
        for (var index = batch.Start.Index; index < batch.Next; index++)
        {
            if (entries.Count == maxCount)
            {
                return entries;
            }

            var data = reader.Bytes();
            if (index >= from)
            {
                entries.Add(new LogEntry(index, data, batch.Time, offset));
            }

            offset += data.Length;
        }

        reader.End();
        return entries;
    }

    public static Segment ReadSegment(ByteReader reader)
    {
        var batches = reader.List(ReadBatch);
        ByteReader.Require(!batches.IsEmpty, "A segment is empty.");
        return new Segment(batches);
    }

    public static void RequireOrder(ImmutableArray<Batch> batches) => ByteReader.Require(
        batches.Skip(1).Zip(batches, static (batch, before) => batch.Start.Index == before.Next).All(static ok => ok),
        "Its batches are not consecutive.");

    public static void Write(ByteWriter writer, Batch batch)
    {
        writer.Id(batch.Id);
        writer.Number(batch.Start.Index);
        writer.Number(batch.Start.Offset);
        writer.Number(batch.Start.Chunk);
        writer.Number(batch.Count);
        writer.Number(batch.Bytes);
        writer.Number(batch.Time.UtcTicks);
        Write(writer, batch.Content);
    }

    public static Batch ReadBatch(ByteReader reader)
    {
        var batch = new Batch(
            reader.Id(),
            new Boundary(reader.Number(CounterMax), reader.Number(CounterMax), reader.Number(CounterMax)),
            (int)reader.Number(int.MaxValue),
            reader.Number(int.MaxValue),
            ReadTime(reader),
            ReadBlob(reader));
        ByteReader.Require(batch.Count > 0, "A batch is empty.");
        return batch;
    }

    public static DateTimeOffset ReadTime(ByteReader reader) =>
        new(reader.Number(DateTimeOffset.MaxValue.UtcTicks), TimeSpan.Zero);

    public static void Write(ByteWriter writer, Blob blob)
    {
        writer.Flag(blob.Manifest is not null);
        if (blob.Manifest is { } manifest)
        {
            manifest.Write(writer.Take(Manifest.EncodedBytes));
        }
        else
        {
            writer.Bytes(blob.Inline.Span);
        }
    }

    public static Blob ReadBlob(ByteReader reader) => reader.Flag()
        ? new Blob(default, Manifest.Read(reader.Take(Manifest.EncodedBytes).Span))
        : new Blob(reader.Bytes());
}
