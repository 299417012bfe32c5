using System.IO.Compression;
using System.Text;
using System.Text.Json;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Reads an export from its beginning, and checks it. It may be packed with gzip.</summary>
internal sealed class ExportReader : IDisposable
{
    /// <summary>The greatest version in a file. Acceptors refuse far higher ones, and JavaScript rounds them.</summary>
    public const long VersionMax = 1L << 53;

    /// <summary>Enough for a value of 64 MiB, which is the greatest limit that a silo can have.</summary>
    private const int LineBytesMax = 128 * 1024 * 1024;

    private const int GzipMark = 0x1F;

    private readonly Stream _stream;
    private byte[] _buffer = new byte[64 * 1024];
    private int _start;
    private int _end;
    private long _lines;

    /// <param name="file">A stream that can seek. The reader does not close it.</param>
    /// <exception cref="InvalidDataException">The file is no export, or has an unknown format.</exception>
    public ExportReader(Stream file)
    {
        file.Position = 0;
        var isPacked = file.ReadByte() == GzipMark;
        file.Position = 0;
        _stream = isPacked ? new GZipStream(file, CompressionMode.Decompress, leaveOpen: true) : file;
        var bytes = ReadLine();
        var format = Parse<AnyHeader>(bytes).Format ?? throw Wrong("it is not the header of an export");
        Header = format == ExportHeader.FormatNow ? Parse<ExportHeader>(bytes) : throw new InvalidDataException(
            $"The file has format {format}, but this version reads only format {ExportHeader.FormatNow}.");
        if (Header.VersionFloor is < 0 or > VersionMax)
        {
            throw Wrong($"its version floor is not from 0 to {VersionMax}");
        }

        Tally.Add(bytes, line: null);
    }

    public ExportHeader Header { get; }

    /// <summary>The valid lines so far, without the trailer.</summary>
    public ExportTally Tally { get; } = new();

    /// <summary>True after a read has failed only because the file has no trailer.</summary>
    public bool EndsEarly { get; private set; }

    /// <summary>Reads the next register; null after the last one, if the trailer confirms all lines.</summary>
    /// <exception cref="InvalidDataException">The file is damaged, or not complete.</exception>
    public ExportLine? Read()
    {
        var bytes = ReadLine();
        var line = Parse<ExportLine>(bytes);
        if (line.End is { } trailer)
        {
            return trailer != Tally.Trailer ? throw Wrong("its checksum does not match the lines before it")
                : _start < _end || _stream.ReadByte() >= 0 ? throw Wrong("it is the trailer, but more follows")
                : null;
        }

        if (line is not ({ Value: not null, Version: > 0 and <= VersionMax } or { Unreadable: not null, Value: null }
                or { Fence: not null, Value: null })
            || (line.Fence is not null && !FencingToken.TryParse(line.Fence, out _))
            || !RegisterKey.TryFromUtf8(Encoding.UTF8.GetBytes(line.Key ?? ""), out var key)
            || key <= Tally.Last)
        {
            throw Wrong($"it needs a key above the one before, a value, and a version from 1 to {VersionMax}");
        }

        Tally.Add(bytes, line);
        return line;
    }

    public void Dispose()
    {
        (_stream as GZipStream)?.Dispose();
        Tally.Dispose();
    }

    private T Parse<T>(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return Documents.Read<T>(bytes);
        }
        catch (JsonException)
        {
            throw Wrong("it is not the expected JSON");
        }
    }

    /// <summary>Returns the next line with its line break. It is valid until the next call.</summary>
    private ReadOnlySpan<byte> ReadLine()
    {
        _lines++;
        var (searched, found) = (0, 0);
        while ((found = _buffer.AsSpan((_start + searched).._end).IndexOf((byte)'\n')) < 0)
        {
            searched = _end - _start;
            Fill();
        }

        var line = _buffer.AsSpan(_start, searched + found + 1);
        _start += line.Length;
        return line;
    }

    private void Fill()
    {
        _buffer.AsSpan(_start.._end).CopyTo(_buffer);
        (_start, _end) = (0, _end - _start);
        if (_end == _buffer.Length)
        {
            Array.Resize(
                ref _buffer, _end < LineBytesMax ? 2 * _end : throw Wrong($"it has over {LineBytesMax} bytes"));
        }

        var read = _stream.Read(_buffer.AsSpan(_end));
        EndsEarly = read == 0;
        _end += read > 0 ? read : throw new InvalidDataException(
            $"The file ends in line {_lines}, without a trailer. Its export or its transfer was interrupted.");
    }

    private InvalidDataException Wrong(string why) => new($"Line {_lines} of the file is not valid: {why}.");

    /// <summary>What the headers of all formats have in common.</summary>
    private sealed record AnyHeader(int? Format = null);
}
