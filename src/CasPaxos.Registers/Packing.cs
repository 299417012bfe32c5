using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;

namespace CasPaxos.Registers;

/// <summary>
/// Compresses states and events where they are written, so that networks, disks and backups all gain.
/// </summary>
/// <remarks>Format: the unpacked length in four bytes, little-endian, and a Brotli stream.</remarks>
internal static class Packing
{
    /// <summary>A smaller value saves too little for its time.</summary>
    private const int BytesMin = 1024;

    /// <summary>Random bytes in base64 shrink to 75 percent, which is not worth it.</summary>
    private const int PercentMax = 70;

    private const int SampleBytes = 2048;
    private const int Quality = 1;
    private const int Window = 22;

    /// <summary>Returns the packed bytes after some free room; null if packing is not worth it.</summary>
    public static byte[]? TryPack(ReadOnlySpan<byte> plain, int room)
    {
        if (plain.Length < BytesMin)
        {
            return null;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(Share(plain.Length));
        try
        {
            if (IsNoise(plain, buffer) || Compress(plain, buffer) is not { } length)
            {
                return null;
            }

            var packed = new byte[room + sizeof(int) + length];
            BinaryPrimitives.WriteInt32LittleEndian(packed.AsSpan(room), plain.Length);
            buffer.AsSpan(0, length).CopyTo(packed.AsSpan(room + sizeof(int)));
            return packed;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Returns null if the bytes are damaged, or would give more than the limit.</summary>
    public static byte[]? TryUnpack(ReadOnlySpan<byte> packed, long bytesMax)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(packed, out var length) || length < 0 || length > bytesMax)
        {
            return null;
        }

        var plain = GC.AllocateUninitializedArray<byte>(length);
        return BrotliDecoder.TryDecompress(packed[sizeof(int)..], plain, out var written) && written == length
            ? plain
            : null;
    }

    /// <summary>
    /// A sample shows noise at a fraction of the cost. It may be an exception, such as a picture, so a value with much
    /// to gain gets a second one.
    /// </summary>
    private static bool IsNoise(ReadOnlySpan<byte> plain, byte[] buffer) => plain.Length >= 8 * SampleBytes
        ? Compress(plain[..SampleBytes], buffer) is null
            && Compress(plain.Slice(plain.Length / 2, SampleBytes), buffer) is null
        : plain.Length >= 3 * BytesMin && Compress(plain.Slice(plain.Length / 2, BytesMin), buffer) is null;

    private static int Share(int bytes) => (int)((long)bytes * PercentMax / 100);

    private static int? Compress(ReadOnlySpan<byte> plain, byte[] buffer) =>
        BrotliEncoder.TryCompress(plain, buffer.AsSpan(0, Share(plain.Length)), out var length, Quality, Window)
            ? length
            : null;
}
