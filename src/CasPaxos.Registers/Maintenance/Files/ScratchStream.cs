using System.Buffers;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Encrypts a temporary file with a random key that is only in memory. A file without a name still leaves its blocks on
/// the disk. AES runs in counter mode, so that each byte can be read by itself. So write each position only once.
/// </summary>
/// <param name="file">An empty file. The stream closes it.</param>
internal sealed class ScratchStream(FileStream file) : Stream
{
    private const int BlockBytes = 16;
    private const int SliceBytes = 64 * 1024;

    private readonly SafeFileHandle _handle = file.SafeFileHandle;
    private readonly Aes _cipher = NewCipher();

    /// <summary>The cipher refuses concurrent calls.</summary>
    private readonly Lock _gate = new();

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => true;

    public override long Length => RandomAccess.GetLength(_handle);

    public override long Position { get; set; }

    /// <summary>Reads without a change of the position. Safe for concurrent use.</summary>
    public int ReadAt(Span<byte> buffer, long offset)
    {
        var length = RandomAccess.Read(_handle, buffer, offset);
        Transform(buffer[..length], offset);
        return length;
    }

    public override int Read(Span<byte> buffer)
    {
        var length = ReadAt(buffer, Position);
        Position += length;
        return length;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        var rented = ArrayPool<byte>.Shared.Rent(SliceBytes);
        while (!buffer.IsEmpty)
        {
            var copy = rented.AsSpan(0, Math.Min(buffer.Length, SliceBytes));
            buffer[..copy.Length].CopyTo(copy);
            Transform(copy, Position);
            RandomAccess.Write(_handle, copy, Position);
            Position += copy.Length;
            buffer = buffer[copy.Length..];
        }

        ArrayPool<byte>.Shared.Return(rented);
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override long Seek(long offset, SeekOrigin origin) => Position = offset + origin switch
    {
        SeekOrigin.Current => Position,
        SeekOrigin.End => Length,
        _ => 0,
    };

    /// <summary>Only empties the file. What follows gets a new key, because it is written at the same places.</summary>
    public override void SetLength(long value)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(value, 0);
        RandomAccess.SetLength(_handle, 0);
        _cipher.GenerateKey();
        Position = 0;
    }

    public override void Flush()
    {
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            file.Dispose();
            _cipher.Dispose();
        }

        base.Dispose(disposing);
    }

    private static Aes NewCipher()
    {
        var cipher = Aes.Create();
        cipher.GenerateKey();
        return cipher;
    }

    private static void Xor(Span<byte> text, ReadOnlySpan<byte> pad)
    {
        var at = 0;
        for (; at + Vector<byte>.Count <= text.Length; at += Vector<byte>.Count)
        {
            (new Vector<byte>(text[at..]) ^ new Vector<byte>(pad[at..])).CopyTo(text[at..]);
        }

        for (; at < text.Length; at++)
        {
            text[at] ^= pad[at];
        }
    }

    /// <summary>Encrypts and decrypts alike. .NET has no counter mode, so the counters are encrypted here.</summary>
    private void Transform(Span<byte> text, long offset)
    {
        var rented = ArrayPool<byte>.Shared.Rent(SliceBytes);
        while (!text.IsEmpty)
        {
            var skipped = (int)(offset % BlockBytes);
            var length = Math.Min(text.Length, SliceBytes - skipped);
            var pad = rented.AsSpan(0, (skipped + length + BlockBytes - 1) / BlockBytes * BlockBytes);
            var counters = MemoryMarshal.Cast<byte, long>(pad);
            for (var half = 0; half < counters.Length; half += 2)
            {
                counters[half] = (offset / BlockBytes) + (half / 2);
                counters[half + 1] = 0;
            }

            lock (_gate)
            {
                _cipher.EncryptEcb(pad, pad, PaddingMode.None);
            }

            Xor(text[..length], pad[skipped..]);
            text = text[length..];
            offset += length;
        }

        ArrayPool<byte>.Shared.Return(rented);
    }
}
