using System.Security.Cryptography;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// Writes the format of <see cref="BackupCipher"/> to a stream, which it does not close. A flush does not write the
/// chunk that is begun, because only the last one may be short.
/// </summary>
internal sealed class EncryptingStream : Stream
{
    private readonly byte[] _buffer =
        new byte[BackupCipher.HeaderBytes + BackupCipher.ChunkBytes + BackupCipher.TagBytes];

    private readonly Stream _target;
    private readonly AesGcm _cipher;
    private long _number;
    private int _length;
    private bool _isComplete;

    public EncryptingStream(Stream target, BackupKeys keys)
    {
        _target = target;
        _cipher = BackupCipher.Begin(_buffer.AsSpan(0, BackupCipher.HeaderBytes), keys);
    }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Writes the last chunk. Without it, the file counts as cut off.</summary>
    public void Complete() => _target.Write(SealLast().Span);

    /// <inheritdoc cref="Complete"/>
    public ValueTask CompleteAsync(CancellationToken stop) => _target.WriteAsync(SealLast(), stop);

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            buffer = buffer[Take(buffer)..];
            if (_length == BackupCipher.ChunkBytes)
            {
                _target.Write(Seal().Span);
            }
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            cancellationToken.ThrowIfCancellationRequested();
            buffer = buffer[Take(buffer.Span)..];
            if (_length == BackupCipher.ChunkBytes)
            {
                await _target.WriteAsync(Seal(), cancellationToken);
            }
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush() => _target.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => _target.FlushAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _cipher.Dispose();
        }

        base.Dispose(disposing);
    }

    private int Take(ReadOnlySpan<byte> text)
    {
        var taken = Math.Min(text.Length, BackupCipher.ChunkBytes - _length);
        text[..taken].CopyTo(_buffer.AsSpan(BackupCipher.HeaderBytes + _length));
        _length += taken;
        return taken;
    }

    private ReadOnlyMemory<byte> SealLast()
    {
        var last = _isComplete ? ReadOnlyMemory<byte>.Empty : Seal();
        _isComplete = true;
        return last;
    }

    /// <summary>Counts the chunk before it is written, so that no nonce is used again after a failure.</summary>
    /// <returns>The chunk with its tag. The header goes with the first one.</returns>
    private ReadOnlyMemory<byte> Seal()
    {
        var start = _number == 0 ? 0 : BackupCipher.HeaderBytes;
        var end = BackupCipher.HeaderBytes + _length;
        var text = _buffer.AsSpan(BackupCipher.HeaderBytes..end);
        _cipher.Encrypt(
            BackupCipher.NonceOf(_number++, _length), text, text, _buffer.AsSpan(end, BackupCipher.TagBytes));
        _length = 0;
        return _buffer.AsMemory(start..(end + BackupCipher.TagBytes));
    }
}
