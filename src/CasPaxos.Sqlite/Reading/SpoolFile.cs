using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Copies of large rows in a scratch file, grouped by ranges of keys. One thread fills it. After that, any may read.
/// </summary>
internal sealed class SpoolFile(FileStream file, SpoolPlan plan) : IDisposable
{
    /// <summary>The lengths of the key and the value, the id, and the two ballots.</summary>
    private const int HeadBytes = BallotsAt + (2 * RegisterTable.BallotBytes);

    private const int IdAt = 2 * sizeof(ushort);
    private const int BallotsAt = IdAt + sizeof(long);

    /// <summary>One request of a network disk. The reads and commits of users wait behind each sync.</summary>
    private const int SyncBytes = 256 * 1024;

    private readonly Microsoft.Win32.SafeHandles.SafeFileHandle _handle = file.SafeFileHandle;
    private readonly Bucket[] _buckets = [.. Enumerable.Range(0, plan.Buckets).Select(static _ => new Bucket())];
    private long _synced;

    public SpoolPlan Plan => plan;

    public long Bytes { get; private set; }

    public long Rows { get; private set; }

    /// <summary>Adds a row, if the plan has a place for it.</summary>
    public void Add(RegisterKey key, long id, AcceptorRow row)
    {
        if (plan.BucketOf(key) is not { } number || row.Value.Length > SpoolPlan.ValueBytesMax
            || _buckets[number].Blocks.Count >= plan.BucketBytesMax / SpoolPlan.BlockBytes)
        {
            return;
        }

        var (bucket, keyBytes) = (_buckets[number], Encoding.UTF8.GetByteCount(key.Text));
        if (bucket.Used + HeadBytes + keyBytes + row.Value.Length > SpoolPlan.BlockBytes)
        {
            Write(bucket);
        }

        var bytes = (bucket.Open ??= new byte[SpoolPlan.BlockBytes]).AsSpan(bucket.Used);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, (ushort)keyBytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[sizeof(ushort)..], (ushort)row.Value.Length);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[IdAt..], id);
        RegisterTable.Write(row.Promised, bytes[BallotsAt..]);
        RegisterTable.Write(row.Accepted, bytes[(BallotsAt + RegisterTable.BallotBytes)..]);
        Encoding.UTF8.GetBytes(key.Text, bytes[HeadBytes..]);
        row.Value.Span.CopyTo(bytes[(HeadBytes + keyBytes)..]);
        bucket.Used += HeadBytes + keyBytes + row.Value.Length;
        Rows++;
    }

    /// <summary>It need not be durable, but the system would write much at once, and commits would wait.</summary>
    public void SyncIfDue()
    {
        if (Bytes - _synced >= SyncBytes)
        {
            DiskSync.SyncFile(_handle, file.Name);
            _synced = Bytes;
        }
    }

    /// <summary>Call it after the last row.</summary>
    public void Finish()
    {
        foreach (var bucket in _buckets.Where(static bucket => bucket.Used > 0))
        {
            Write(bucket);
            bucket.Open = null;
            SyncIfDue();
        }
    }

    /// <summary>Reads the rows of a bucket, without those of damaged blocks.</summary>
    public Dictionary<RegisterKey, (long Id, AcceptorRow Row)> Read(int bucket)
    {
        var rows = new Dictionary<RegisterKey, (long, AcceptorRow)>();
        foreach (var (offset, length, checksum) in _buckets[bucket].Blocks)
        {
            Memory<byte> left = new byte[length];
            RandomAccess.Read(_handle, left.Span, offset);
            for (var isIntact = XxHash3.HashToUInt64(left.Span) == checksum; isIntact && !left.IsEmpty;)
            {
                var head = left.Span;
                var valueAt = HeadBytes + BinaryPrimitives.ReadUInt16LittleEndian(head);
                var end = valueAt + BinaryPrimitives.ReadUInt16LittleEndian(head[sizeof(ushort)..]);
                var promised = RegisterTable.ReadBallot(head[BallotsAt..]);
                var accepted = RegisterTable.ReadBallot(head[(BallotsAt + RegisterTable.BallotBytes)..]);
                rows[RegisterKey.FromUtf8(head[HeadBytes..valueAt])] =
                    (BinaryPrimitives.ReadInt64LittleEndian(head[IdAt..]), new(promised, accepted, left[valueAt..end]));
                left = left[end..];
            }
        }

        return rows;
    }

    public void Dispose() => file.Dispose();

    private void Write(Bucket bucket)
    {
        RandomAccess.Write(_handle, bucket.Open, Bytes);
        bucket.Blocks.Add((Bytes, bucket.Used, XxHash3.HashToUInt64(bucket.Open.AsSpan(0, bucket.Used))));
        (Bytes, bucket.Used) = (Bytes + SpoolPlan.BlockBytes, 0);
    }

    private sealed class Bucket
    {
        public List<(long Offset, int Length, ulong Checksum)> Blocks { get; } = [];

        public byte[]? Open { get; set; }

        public int Used { get; set; }
    }
}
