using System.IO.Compression;
using System.Text;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Splits an export into its lines, as they were written. Editors, version control and transfers in text mode change
/// line ends and the encoding, and add blanks and empty lines. None of this changes a register, so all of it is undone.
/// </summary>
internal sealed class ExportLines : IDisposable
{
    /// <summary>Enough for a value of 64 MiB, which is the greatest limit that a silo can have.</summary>
    private const int LineBytesMax = 128 * 1024 * 1024;

    private const int GzipMark = 0x1F;

    private readonly Stream _file;
    private readonly Stream _text;
    private byte[] _buffer = new byte[64 * 1024];
    private int _start;
    private int _end;
    private bool _isAfterReturn;

    /// <param name="file">A stream that can seek, and may be packed with gzip. It is not closed.</param>
    public ExportLines(Stream file)
    {
        file.Position = 0;
        var (first, second) = (file.ReadByte(), file.ReadByte());
        file.Position = 0;
        _file = file;
        _text = (first, second) switch
        {
            (GzipMark, _) => new GZipStream(file, CompressionMode.Decompress, leaveOpen: true),
            (0xFF, 0xFE) or ('{', 0) => Transcode(Encoding.Unicode),
            (0xFE, 0xFF) or (0, '{') => Transcode(Encoding.BigEndianUnicode),
            _ => file,
        };
        IsAsWritten = _text == file;

        Stream Transcode(Encoding from) => Encoding.CreateTranscodingStream(file, from, Encoding.UTF8, leaveOpen: true);
    }

    /// <summary>The number of the line that was read last, as an editor counts.</summary>
    public long Number { get; private set; }

    /// <summary>True if the line that was read last had no line break, and so may be incomplete.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>True if the lines so far are exactly the bytes of the file.</summary>
    public bool IsAsWritten { get; private set; }

    /// <summary>
    /// Returns the next line with one line feed at its end; empty if there is none. It is valid until the next call.
    /// </summary>
    /// <exception cref="InvalidDataException">A line is too long, or the file cannot be unpacked.</exception>
    public ReadOnlySpan<byte> Read()
    {
        while (!IsAtEnd)
        {
            var length = FindLineEnd();
            var whole = _buffer.AsSpan(_start, length + 1);
            _start += whole.Length;
            Number += _isAfterReturn && whole is [(byte)'\n'] ? 0 : 1;
            _isAfterReturn = whole[^1] == '\r';

            var line = whole[(Number == 1 && whole.StartsWith(Encoding.UTF8.Preamble) ? 3 : 0)..].TrimStart(" \t"u8);
            var content = line[..^1].TrimEnd(" \t"u8).Length;
            IsAsWritten &= content == length && !_isAfterReturn && (content > 0 || IsAtEnd);
            if (content > 0)
            {
                line[content] = (byte)'\n';
                return line[..(content + 1)];
            }
        }

        return [];
    }

    public void Dispose()
    {
        if (_text != _file)
        {
            _text.Dispose();
        }
    }

    /// <summary>Returns the length of the next line. JSON has neither of the two characters inside a line.</summary>
    private int FindLineEnd()
    {
        var (searched, found) = (0, 0);
        while ((found = _buffer.AsSpan((_start + searched).._end).IndexOfAny("\r\n"u8)) < 0)
        {
            searched = _end - _start;
            Fill();
        }

        return searched + found;
    }

    private void Fill()
    {
        _buffer.AsSpan(_start.._end).CopyTo(_buffer);
        (_start, _end) = (0, _end - _start);
        if (_end == _buffer.Length)
        {
            Array.Resize(ref _buffer, _end < LineBytesMax ? 2 * _end : throw new InvalidDataException(
                $"Line {Number + 1} of the file is not valid: it has over {LineBytesMax} bytes."));
        }

        try
        {
            var read = _text.Read(_buffer.AsSpan(_end));
            (IsAtEnd, _end) = (read == 0, _end + read);
        }
        catch (InvalidDataException damage)
        {
            throw new InvalidDataException(
                "The file cannot be unpacked. It is damaged, or a transfer in text mode has changed its line ends. " +
                "Copy it again as a binary file.",
                damage);
        }

        if (IsAtEnd)
        {
            _buffer[_end++] = (byte)'\n';
        }
    }
}
