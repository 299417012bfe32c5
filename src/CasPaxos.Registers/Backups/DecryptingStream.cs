using System.Security.Cryptography;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// Reads the format of <see cref="BackupCipher"/> from a stream that can seek, and does not close it. A read throws
/// <see cref="InvalidDataException"/> if its chunk is not as it was written.
/// </summary>
internal sealed class DecryptingStream : Stream
{
    private const int StoredBytes = BackupCipher.ChunkBytes + BackupCipher.TagBytes;

    private readonly byte[] _chunk = new byte[StoredBytes];
    private readonly Stream _file;
    private readonly AesGcm _cipher;
    private long? _number;
    private int _length;

    /// <exception cref="InvalidDataException">The key is missing, or the header is damaged.</exception>
    public DecryptingStream(Stream file, BackupKeys? keys)
    {
        _file = file;
        _cipher = BackupCipher.ReadHeader(file, keys);
    }

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length
    {
        get
        {
            var chunks = Math.DivRem(_file.Length - BackupCipher.HeaderBytes, StoredBytes, out var rest);
            return (chunks * BackupCipher.ChunkBytes) + Math.Max(0, rest - BackupCipher.TagBytes);
        }
    }

    public override long Position { get; set; }

    public override int Read(Span<byte> buffer)
    {
        var number = Position / BackupCipher.ChunkBytes;
        if (number != _number)
        {
            Load(number);
        }

        var rest = _chunk.AsSpan(Math.Min(_length, (int)(Position % BackupCipher.ChunkBytes)).._length);
        var length = Math.Min(rest.Length, buffer.Length);
        rest[..length].CopyTo(buffer);
        Position += length;
        return length;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override long Seek(long offset, SeekOrigin origin) => Position = offset + origin switch
    {
        SeekOrigin.Current => Position,
        SeekOrigin.End => Length,
        _ => 0,
    };

    public override void Flush()
    {
    }

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _cipher.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Load(long number)
    {
        _number = null;
        _file.Position = BackupCipher.HeaderBytes + (number * StoredBytes);
        _length = _file.ReadAtLeast(_chunk, StoredBytes, throwOnEndOfStream: false) - BackupCipher.TagBytes;
        try
        {
            var text = _length < 0 ? throw BackupCipher.Changed() : _chunk.AsSpan(0, _length);
            _cipher.Decrypt(
                BackupCipher.NonceOf(number, _length), text, _chunk.AsSpan(_length, BackupCipher.TagBytes), text);
        }
        catch (AuthenticationTagMismatchException)
        {
            throw BackupCipher.Changed();
        }

        _number = number;
    }
}
