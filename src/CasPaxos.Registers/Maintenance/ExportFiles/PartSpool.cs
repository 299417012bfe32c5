using System.Runtime.InteropServices;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Keeps the parts of logs and large states in a temporary file until their roots arrive. A backup may have all its
/// parts before its first root. Safe for concurrent use.
/// </summary>
/// <remarks>
/// The file is a hash table with chaining: each part points to the one before it in its root's bucket. Only the start
/// of each chain is in memory.
/// </remarks>
internal sealed class PartSpool(int buckets = PartSpool.BucketsOfBackup) : IDisposable
{
    /// <summary>They take 8 MiB, and keep the chains short up to many millions of logs.</summary>
    private const int BucketsOfBackup = 1 << 20;

    private const int HeadBytes = sizeof(long) + (2 * sizeof(int));

    private readonly Lock _gate = new();
    private readonly Lazy<ScratchStream> _file = new(ScratchFile.Create);

    /// <summary>Where the head of each bucket's last part ends; 0 for an empty bucket.</summary>
    private readonly long[] _last = new long[buckets];

    public long Bytes { get; private set; }

    /// <exception cref="IOException">The temporary folder has no room.</exception>
    public void Add(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        var (bucket, name, head) = (BucketOf(PartKeys.StemOfPart(key)), key.ToUtf8(), new byte[HeadBytes]);
        lock (_gate)
        {
            var file = _file.Value;
            MemoryMarshal.Write(head, new Head(_last[bucket], name.Length, value.Length));
            try
            {
                file.Position = Bytes;
                file.Write([.. head, .. name]);
                file.Write(value.Span);
            }
            catch (IOException failure)
            {
                throw new IOException(
                    $"{failure.Message} Set {ScratchFile.Variable} to a folder with room for the events and large " +
                    "states.",
                    failure);
            }

            _last[bucket] = Bytes + HeadBytes;
            Bytes += HeadBytes + name.Length + value.Length;
        }
    }

    /// <summary>Returns where the parts of a root are, in the order of their keys.</summary>
    public List<Part> Find(RegisterKey root)
    {
        var (stem, parts) = (PartKeys.StemOf(root), new List<Part>());
        for (var at = Volatile.Read(ref _last[BucketOf(stem)]); at > 0;)
        {
            var head = MemoryMarshal.Read<Head>(Read(at - HeadBytes, HeadBytes));
            var key = RegisterKey.FromUtf8(Read(at, head.KeyBytes));
            if (PartKeys.StemOfPart(key) == stem)
            {
                parts.Add(new Part(key, at + head.KeyBytes, head.ValueBytes));
            }

            at = head.Previous;
        }

        return [.. parts.DistinctBy(static part => part.Key).OrderBy(static part => part.Key)];
    }

    public byte[] Read(Part part) => Read(part.Offset, part.Length);

    public void Dispose()
    {
        if (_file.IsValueCreated)
        {
            _file.Value.Dispose();
        }
    }

    private int BucketOf(string stem) => (int)((uint)stem.GetHashCode(StringComparison.Ordinal) % _last.Length);

    private byte[] Read(long offset, int length)
    {
        var bytes = new byte[length];
        return _file.Value.ReadAt(bytes, offset) == length
            ? bytes
            : throw new EndOfStreamException("The temporary file of the parts is cut short.");
    }

    internal readonly record struct Part(RegisterKey Key, long Offset, int Length);

    private readonly record struct Head(long Previous, int KeyBytes, int ValueBytes);
}
