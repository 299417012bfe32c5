using CasPaxos.Increments;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// Reads a base and its increments as one backup. Its memory does not grow with the files. Reading throws
/// <see cref="InvalidDataException"/>, with the name of the file, if one is damaged or needs another key.
/// </summary>
internal sealed class ChainReader : IDisposable
{
    /// <summary>More increments are first merged in groups, because each one needs a descriptor and buffers.</summary>
    private const int OpenMax = 64;

    private const int DownloadsAtOnce = 8;

    private readonly List<(string Name, Stream File, ExportReader Reader)> _files = [];

    private ChainReader()
    {
    }

    /// <summary>The header of the last cut, as that of a base. So it is the same before and after a merge.</summary>
    public ExportHeader Header =>
        Last with { Kind = ExportKind.Backup, Link = Last.Link! with { Parent = null } };

    /// <summary>The registers at the last cut. All files are checked when the enumeration has ended.</summary>
    public IEnumerable<ExportLine> Lines => Merged.Where(static line => !line.Deleted);

    private ExportHeader Last => _files[^1].Reader.Header;

    private IEnumerable<ExportLine> Merged => ChainMerge.Of(
        _files.Select(static file => ReadAll(file.Name, file.Reader)), static line => new RegisterKey(line.Key!));

    /// <param name="store">Has the files.</param>
    /// <param name="chain">The result of <see cref="ChainFolder.ChainOf"/>.</param>
    /// <param name="pace">Limits the merging of groups.</param>
    /// <param name="stop">Stops the work.</param>
    public static async Task<ChainReader> OpenAsync(
        ChainStore store, IReadOnlyList<ChainFile> chain, Pace pace, CancellationToken stop)
    {
        var reader = new ChainReader();
        try
        {
            await reader.AddAsync(store, chain.Count > OpenMax ? [chain[0]] : [.. chain], stop);
            foreach (var group in chain.Skip(reader._files.Count).Chunk(OpenMax))
            {
                using var increments = new ChainReader();
                await increments.AddAsync(store, group, stop);
                var merged = await new ExportContent(increments.Last, increments.Merged).SpoolAsync(pace, stop);
                reader._files.Add((group[^1].Name, merged, new ExportReader(merged)));
            }

            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>Reads one file to its end, with all checks of a restore.</summary>
    public static async Task VerifyAsync(ChainStore store, ChainFile file, Pace pace, CancellationToken stop)
    {
        using var reader = await OpenAsync(store, [file], pace, stop);
        await foreach (var page in new ExportContent(reader.Last, reader.Merged).Pages)
        {
            stop.ThrowIfCancellationRequested();
            await pace.AddAsync(page.Count, page.Sum(static line => (long)line.Bytes), stop);
        }
    }

    public void Dispose()
    {
        foreach (var (_, file, reader) in _files)
        {
            reader.Dispose();
            file.Dispose();
        }
    }

    private static IEnumerable<ExportLine> ReadAll(string name, ExportReader reader)
    {
        while (true)
        {
            ExportLine? line;
            try
            {
                line = reader.Read();
            }
            catch (InvalidDataException wrong)
            {
                throw Unusable(name, wrong);
            }

            if (line is null)
            {
                yield break;
            }

            yield return line;
        }
    }

    private static InvalidDataException Unusable(string name, Exception wrong) =>
        new($"The file {name} cannot be used. {wrong.Message}", wrong);

    private static async Task<(string Name, Stream File, ExportReader Reader)> OpenAsync(
        ChainStore store, ChainFile file, CancellationToken stop)
    {
        Stream? copy = null;
        try
        {
            var reader = new ExportReader(copy = await store.OpenAsync(file, stop));
            return reader.Header.Link == new ChainLink(file.Id, file.Parent) && reader.Header.Moment == file.Moment
                ? (file.Name, copy, reader)
                : throw new InvalidDataException("Its content belongs to a file with another name.");
        }
        catch (InvalidDataException wrong)
        {
            await (copy?.DisposeAsync() ?? ValueTask.CompletedTask);
            throw Unusable(file.Name, wrong);
        }
    }

    private async Task AddAsync(ChainStore store, ChainFile[] files, CancellationToken stop)
    {
        foreach (var batch in files.Chunk(DownloadsAtOnce))
        {
            var openings = Array.ConvertAll(batch, file => OpenAsync(store, file, stop));
            try
            {
                await Task.WhenAll(openings);
            }
            finally
            {
                _files.AddRange(openings.Where(one => one.IsCompletedSuccessfully).Select(one => one.Result));
            }
        }
    }
}
