using System.Buffers;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Writes an export to a stream, which it does not close.</summary>
/// <param name="stream">The stream.</param>
/// <param name="tally">The lines that the stream already contains.</param>
internal sealed class ExportWriter(Stream stream, ExportTally tally)
{
    /// <summary>Writes the header, unless an earlier run has done so.</summary>
    public async Task BeginAsync(ExportHeader header, CancellationToken cancellationToken)
    {
        if (tally.Bytes == 0)
        {
            var bytes = Documents.Write(header);
            tally.Add(bytes, line: null);
            await stream.WriteAsync(bytes, cancellationToken);
        }
    }

    /// <summary>Writes pages of registers, and then the trailer.</summary>
    public async Task FinishAsync(
        IAsyncEnumerable<IReadOnlyList<ExportLine>> pages, Pace pace, CancellationToken cancellationToken)
    {
        var buffer = new ArrayBufferWriter<byte>();
        await foreach (var page in pages.WithCancellation(cancellationToken))
        {
            buffer.ResetWrittenCount();
            foreach (var line in page)
            {
                var bytes = Documents.Write(line);
                tally.Add(bytes, line);
                buffer.Write(bytes);
            }

            await stream.WriteAsync(buffer.WrittenMemory, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            await pace.AddAsync(page.Count, page.Sum(static line => line.Value?.Length ?? 0L), cancellationToken);
        }

        await stream.WriteAsync(Documents.Write(new ExportLine { End = tally.Trailer }), cancellationToken);
    }
}
