namespace CasPaxos.Registers.Maintenance;

/// <summary>What goes into an export. Its pages can be read once.</summary>
internal sealed record ExportContent(ExportHeader Header, IAsyncEnumerable<IReadOnlyList<ExportLine>> Pages)
{
    private const int PageLinesMax = 500;
    private const int PageBytesMax = 4 * 1024 * 1024;

    public ExportContent(ExportHeader header, IEnumerable<ExportLine> lines)
        : this(header, ToPages(lines).ToAsyncEnumerable())
    {
    }

    public async Task<ExportTrailer> WriteAsync(Stream target, Pace pace, CancellationToken cancellationToken)
    {
        using var tally = new ExportTally();
        var writer = new ExportWriter(target, tally) { KeepsPacked = true };
        await writer.BeginAsync(Header, cancellationToken);
        await writer.FinishAsync(Pages, pace, cancellationToken, Header.OneMoment);
        return tally.Trailer;
    }

    /// <summary>Returns the export in a <see cref="ScratchFile"/>.</summary>
    public async Task<Stream> SpoolAsync(Pace pace, CancellationToken cancellationToken) =>
        await ScratchFile.FillAsync(target => WriteAsync(target, pace, cancellationToken));

    private static IEnumerable<IReadOnlyList<ExportLine>> ToPages(IEnumerable<ExportLine> lines)
    {
        var (page, bytes) = (new List<ExportLine>(), 0L);
        foreach (var line in lines)
        {
            page.Add(line);
            if ((bytes += line.Bytes) >= PageBytesMax || page.Count == PageLinesMax)
            {
                yield return page;
                (page, bytes) = ([], 0);
            }
        }

        yield return page;
    }
}
