using System.Text;
using System.Text.Json;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Reads an export from its beginning, and checks it. It may be packed with gzip.</summary>
internal sealed class ExportReader : IDisposable
{
    /// <summary>The greatest version in a file. Acceptors refuse far higher ones, and JavaScript rounds them.</summary>
    public const long VersionMax = 1L << 53;

    private readonly ExportLines _lines;

    /// <param name="file">A stream that can seek. The reader does not close it.</param>
    /// <exception cref="InvalidDataException">The file is no export, or has an unknown format.</exception>
    public ExportReader(Stream file)
    {
        _lines = new ExportLines(file);
        var bytes = _lines.Read();
        var format = Parse<AnyHeader>(bytes).Format ?? throw Wrong("it is not the header of an export");
        Header = format == ExportHeader.FormatNow ? Parse<ExportHeader>(bytes) : throw new InvalidDataException(
            $"The file has format {format}, but this version reads only format {ExportHeader.FormatNow}.");
        if (Header.VersionFloor is < 0 or > VersionMax)
        {
            throw Wrong($"its version floor is not from 0 to {VersionMax}");
        }

        Tally.Add(bytes, line: null);
    }

    /// <summary>After the last line, it has a moment only if the trailer confirms that.</summary>
    public ExportHeader Header { get; private set; }

    /// <summary>The valid lines so far, without the trailer.</summary>
    public ExportTally Tally { get; } = new();

    /// <summary>True after a read has failed only because the file has no trailer.</summary>
    public bool EndsEarly { get; private set; }

    /// <summary>True if <see cref="Tally"/> counts the bytes of the file, whose line ends nobody has changed.</summary>
    public bool IsAsWritten => _lines.IsAsWritten;

    /// <summary>Reads the next register; null after the last one, if the trailer confirms all lines.</summary>
    /// <exception cref="InvalidDataException">The file is damaged, or not complete.</exception>
    public ExportLine? Read()
    {
        var bytes = _lines.Read();
        var line = Parse<ExportLine>(bytes);
        if (line.End is { } trailer)
        {
            Header = trailer.OneMoment ? Header : Header with { Moment = null, Cut = null };
            return trailer with { OneMoment = false } != Tally.Trailer
                ? throw Wrong("its checksum does not match the lines before it. They were edited, or are damaged")
                : !_lines.Read().IsEmpty ? throw Wrong("it follows the trailer, which must be the last line")
                : null;
        }

        if (!RegisterKey.TryFromUtf8(Encoding.UTF8.GetBytes(line.Key ?? ""), out var key)
            || !(line.Deleted ? Header.Kind == ExportKind.Increment
                : line.IsOfPart ? IsPart(line)
                : IsRegister(line) && !(key <= Tally.Last)))
        {
            throw Wrong($"it needs a key above the one before, a value, and a version from 1 to {VersionMax}");
        }

        Tally.Add(bytes, line);
        return line;
    }

    /// <inheritdoc cref="Read"/>
    public IEnumerable<ExportLine> ReadAll()
    {
        while (Read() is { } line)
        {
            yield return line;
        }
    }

    public void Dispose()
    {
        _lines.Dispose();
        Tally.Dispose();
    }

    private static bool IsRegister(ExportLine line) => line.Part is null
        && line is { Value: not null, Version: > 0 and <= VersionMax } or { Unreadable: not null, Value: null }
            or { Fence: not null, Value: null }
        && (line.Fence is null || FencingToken.TryParse(line.Fence, out _));

    private static bool IsPart(ExportLine line)
    {
        try
        {
            _ = line.Owner;
            return line is { Value: null, Fence: null } && (line.Part is null) != (line.Unreadable is null);
        }
        catch (Exception failure) when (failure is FormatException or ArgumentException)
        {
            return false;
        }
    }

    private T Parse<T>(ReadOnlySpan<byte> bytes)
    {
        try
        {
            // Only a trailer is complete without a line break.
            var line = Documents.Read<T>(bytes);
            return !_lines.IsAtEnd || line is ExportLine { End: not null } ? line : throw Interrupted();
        }
        catch (JsonException)
        {
            throw _lines.IsAtEnd ? Interrupted() : Wrong("it is not the expected JSON, with one object on each line");
        }
    }

    private InvalidDataException Interrupted()
    {
        EndsEarly = true;
        return new($"The file ends in line {_lines.Number}, without a trailer. Its export or its transfer was " +
            "interrupted.");
    }

    private InvalidDataException Wrong(string why) => new($"Line {_lines.Number} of the file is not valid: {why}.");

    /// <summary>What the headers of all formats have in common.</summary>
    private sealed record AnyHeader(int? Format = null);
}
