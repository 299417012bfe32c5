using System.Buffers;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Writes an export to a stream, which it does not close.</summary>
/// <param name="stream">The stream.</param>
/// <param name="tally">The lines that the stream already contains.</param>
/// <param name="restart">Discards what was written, and returns an empty stream; null if that is impossible.</param>
internal sealed class ExportWriter(Stream stream, ExportTally tally, Func<Stream>? restart = null)
{
    private const int BufferBytes = 256 * 1024;

    private Stream _stream = stream;

    public ExportTally Tally => tally;

    public bool CanRestart => restart is not null;

    /// <summary>True to leave compressed states as they are, in a file that only the product reads.</summary>
    public bool KeepsPacked { get; init; }

    /// <summary>True for a stream that a shell may convert. See <see cref="AsciiJson"/>.</summary>
    public bool IsAscii { get; init; }

    /// <summary>Gets each line of a register that could not be read.</summary>
    public Action<ExportLine>? OnUnreadable { get; set; }

    /// <summary>Writes the header, unless an earlier run has done so.</summary>
    public async Task BeginAsync(ExportHeader header, CancellationToken cancellationToken)
    {
        if (tally.Bytes == 0)
        {
            var bytes = IsAscii ? AsciiJson.Of(Documents.Write(header)).ToArray() : Documents.Write(header);
            tally.Add(bytes, line: null);
            await _stream.WriteAsync(bytes, cancellationToken);
        }
    }

    /// <summary>Writes the header in place of all lines so far.</summary>
    public Task RestartAsync(ExportHeader header, CancellationToken cancellationToken)
    {
        if (tally.Bytes > 0)
        {
            _stream = restart?.Invoke() ?? throw new InvalidOperationException("The stream cannot begin again.");
            tally.Reset();
        }

        return BeginAsync(header, cancellationToken);
    }

    /// <summary>Writes pages of registers, and then the trailer.</summary>
    public async Task FinishAsync(
        IAsyncEnumerable<IReadOnlyList<ExportLine>> pages,
        Pace pace,
        CancellationToken cancellationToken,
        bool isOneMoment = false)
    {
        var buffer = new ArrayBufferWriter<byte>();
        await foreach (var page in pages.WithCancellation(cancellationToken))
        {
            buffer.ResetWrittenCount();
            foreach (var line in page)
            {
                var start = buffer.WrittenCount;
                Write(KeepsPacked ? line : line.Unpacked(), buffer);
                tally.Add(buffer.WrittenSpan[start..], line);
                (line.Unreadable is null ? null : OnUnreadable)?.Invoke(line);
                if (buffer.WrittenCount >= BufferBytes) // Unpacking can make a page a thousand times as large.
                {
                    await _stream.WriteAsync(buffer.WrittenMemory, cancellationToken);
                    buffer.ResetWrittenCount();
                }
            }

            await _stream.WriteAsync(buffer.WrittenMemory, cancellationToken);
            await _stream.FlushAsync(cancellationToken);
            await pace.AddAsync(page.Count, page.Sum(static line => (long)line.Bytes), cancellationToken);
        }

        var end = new ExportLine { End = tally.Trailer with { OneMoment = isOneMoment } };
        await _stream.WriteAsync(Documents.Write(end), cancellationToken);
    }

    private void Write(ExportLine line, ArrayBufferWriter<byte> buffer)
    {
        if (IsAscii)
        {
            buffer.Write(AsciiJson.Of(Documents.Write(line)));
        }
        else
        {
            Documents.Write(line, buffer);
        }
    }
}
