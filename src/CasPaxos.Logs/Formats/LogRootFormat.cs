using System.Collections.Immutable;
using CasPaxos.Logs.Rules;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Formats;

/// <summary>
/// The stored form of a log's root: the body of a <see cref="Root"/>, whose header the collector reads.
/// </summary>
internal static class LogRootFormat
{
    public const int Format = 1;

    private const long CounterMax = SegmentFormat.CounterMax;

    public static byte[] Encode(LogRoot root)
    {
        var writer = new ByteWriter(1024 + root.Batches.Sum(static batch => batch.Size));
        writer.Number(Format);
        writer.Id(root.Id);
        writer.Text(root.Name);
        writer.Id(root.Written.CreationId);
        writer.Number(root.Written.Version);
        writer.Id(root.Fork.ChunkId);
        writer.Number(root.Fork.Next);
        foreach (var id in (ReadOnlySpan<Guid>)[root.Writer, root.ChunkId, root.MetadataTag])
        {
            writer.Id(id);
        }

        foreach (var number in (ReadOnlySpan<long>)
            [root.Version, root.Changes, root.First, root.FirstOffset, root.Next, root.NextOffset, root.Segments])
        {
            writer.Number(number);
        }

        writer.Number(root.NextChunk);
        WriteOptional(writer, root.LastAppend, static (writer, time) => writer.Number(time.UtcTicks));
        writer.List(root.Recent, static (writer, id) => writer.Id(id));
        writer.List(root.Eras, Write);
        writer.List(root.Chunks, Write);
        writer.List(root.Uploads, Write);
        WriteOptional(writer, root.Snapshot, Write);
        writer.List(root.Metadata, Write);
        writer.List(root.Closed, static (writer, segment) => writer.List(segment.Batches, SegmentFormat.Write));
        writer.List(root.Tail, SegmentFormat.Write);
        ImmutableArray<Guid> pending = [.. root.Uploads.Select(static upload => upload.Id)];
        return new Root(RootKind.Log, root.Named, pending, writer.Written).Encode();
    }

    /// <exception cref="FormatException">The bytes are damaged, no log, or have another format.</exception>
    public static LogRoot Decode(ReadOnlyMemory<byte> value)
    {
        var header = Root.IsRoot(value.Span) ? Root.Decode(value) : null;
        ByteReader.Require(header?.Kind == RootKind.Log, "Its register holds something else than a log.");
        var reader = new ByteReader(header!.Body);
        reader.RequireFormat(Format);
        var root = new LogRoot(reader.Id(), reader.Text())
        {
            Written = new ETag(reader.Id(), reader.Number()),
            Fork = (reader.Id(), reader.Number(CounterMax)),
            Writer = reader.Id(),
            ChunkId = reader.Id(),
            MetadataTag = reader.Id(),
            Version = reader.Number(CounterMax),
            Changes = reader.Number(CounterMax),
            First = reader.Number(CounterMax),
            FirstOffset = reader.Number(CounterMax),
            Next = reader.Number(CounterMax),
            NextOffset = reader.Number(CounterMax),
            Segments = reader.Number(CounterMax),
            NextChunk = reader.Number(CounterMax),
            LastAppend = reader.Flag() ? SegmentFormat.ReadTime(reader) : null,
            Recent = reader.List(static reader => reader.Id()),
            Eras = reader.List(static reader => new Era(reader.Id(), reader.Number(CounterMax))),
            Chunks = reader.List(ReadRange),
            Uploads = reader.List(ReadUpload),
            Snapshot = reader.Flag() ? ReadSnapshot(reader) : null,
            Metadata = ReadMetadata(reader),
            Closed = reader.List(SegmentFormat.ReadSegment),
            Tail = reader.List(SegmentFormat.ReadBatch),
        };
        reader.End();
        Validate(root);

        // The collector cancels an upload in the header alone.
        var pending = root.Uploads.RemoveAll(upload => !header.Pending.Contains(upload.Id));
        return root with { Uploads = pending, Cancelled = root.Uploads.Length - pending.Length };
    }

    private static void Validate(LogRoot root)
    {
        ImmutableArray<Batch> batches = [.. root.Batches];
        SegmentFormat.RequireOrder(batches);
        ByteReader.Require(
            root.First <= root.Next && root.FirstOffset <= root.NextOffset && !(root.Snapshot?.Index > root.Next)
                && (batches.IsEmpty || batches[^1].Next == root.Next),
            "Its indexes contradict each other.");
        ByteReader.Require(
            (root.Eras.IsEmpty ? root.Next == 0 : root.Eras[0].From <= root.First)
                && root.SegmentRanges.All(static range => range.First <= range.Last),
            "It does not name the parts of its entries.");
    }

    private static void WriteOptional<T>(ByteWriter writer, T? value, Action<ByteWriter, T> write)
        where T : struct
    {
        writer.Flag(value.HasValue);
        if (value.HasValue)
        {
            write(writer, value.Value);
        }
    }

    private static void Write(ByteWriter writer, Era era)
    {
        writer.Id(era.Id);
        writer.Number(era.From);
    }

    private static void Write(ByteWriter writer, PartRange range)
    {
        writer.Id(range.Id);
        writer.Number(range.First);
        writer.Number(range.Last - range.First);
    }

    private static PartRange ReadRange(ByteReader reader)
    {
        var (id, first) = (reader.Id(), reader.Number(CounterMax));
        return new PartRange(id, first, first + reader.Number(CounterMax - first));
    }

    private static void Write(ByteWriter writer, Upload upload)
    {
        writer.Id(upload.Id);
        writer.Number(upload.Time.UtcTicks);
        WriteOptional(writer, upload.Chunks, Write);
    }

    private static Upload ReadUpload(ByteReader reader) =>
        new(reader.Id(), SegmentFormat.ReadTime(reader), reader.Flag() ? ReadRange(reader) : null);

    private static void Write(ByteWriter writer, StoredSnapshot snapshot)
    {
        writer.Number(snapshot.Index);
        writer.Number(snapshot.Version);
        SegmentFormat.Write(writer, snapshot.Content);
    }

    private static StoredSnapshot ReadSnapshot(ByteReader reader) =>
        new(reader.Number(CounterMax), reader.Number(CounterMax), SegmentFormat.ReadBlob(reader));

    private static void Write(ByteWriter writer, KeyValuePair<string, string> property)
    {
        writer.Text(property.Key);
        writer.Text(property.Value);
    }

    private static ImmutableSortedDictionary<string, string> ReadMetadata(ByteReader reader)
    {
        var metadata = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in reader.List(static reader => (reader.Text(), reader.Text())))
        {
            ByteReader.Require(metadata.TryAdd(key, value), "Its metadata has a key twice.");
        }

        return metadata.ToImmutable();
    }
}
