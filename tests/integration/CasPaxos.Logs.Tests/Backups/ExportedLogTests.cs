using CasPaxos.Logs.Formats;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Backups;

/// <summary>A log returns from a file without gaps, and never takes segments of a later history for its own.</summary>
public sealed class ExportedLogTests
{
    private readonly RegisterClient _source = NewCluster();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_log_that_grew_during_a_listing_goes_on_from_the_file(bool intoItsOwnCluster)
    {
        var (log, next) = (Open(_source), 0);
        await AppendAsync();
        await log.SaveSnapshotAsync((await log.GetStateAsync())!, 10, new byte[300_000], trim: true);
        using var tally = new ExportTally();
        var (file, pace) = (new MemoryStream(), new Pace(_source.Time));
        var writer = new ExportWriter(file, tally);
        await writer.BeginAsync(await Exporter.DescribeAsync(_source, ExportKind.Export, "", default), default);
        var pages = Exporter.ReadAsync(_source, "", after: null, pace).Select(async (page, _, _) =>
        {
            await AppendAsync();
            return page;
        });
        await writer.FinishAsync(pages, pace, default);
        var target = intoItsOwnCluster ? _source : NewCluster();

        var options = new ImportOptions("a test", LeftOut: [])
        {
            Overwrite = true,
            IsRestore = !intoItsOwnCluster,
            AcceptLoss = true,
        };
        Assert.Equal(0, (await ImportAsync(target, file, options)).Problems);

        var restored = Open(target);
        string[] later = [.. Enumerable.Range(0, 30).Select(static i => $"later {i}")];
        foreach (var text in later)
        {
            await restored.AppendAsync(Batch(text.PadRight(256)));
        }

        await PartStore.Of(target).Collector.SweepAsync("", TimeSpan.Zero, default);
        Assert.True(tally.Trailer.Parts > 2 && next > 20, $"{tally.Trailer}");
        Assert.Equal([.. Numbers(10, 20), .. later], await TextsAsync(Open(target), from: 10));
        Assert.Equal(300_000, (await restored.ReadSnapshotAsync((await restored.GetStateAsync())!))!.Data.Length);

        async Task AppendAsync()
        {
            for (var end = next + 20; next < end; next++)
            {
                await log.AppendAsync(Numbered(next));
            }
        }
    }

    [Fact]
    public async Task A_file_that_lacks_any_one_part_of_a_log_says_so()
    {
        var lines = await ListLongLogAsync();
        var parts = lines.FindAll(static line => line.IsOfPart);

        Assert.Empty(Survey(await WriteAsync(lines)).Unreadable);
        Assert.Empty(Survey(await WriteAsync([.. Enumerable.Reverse(parts), .. lines])).Unreadable);
        Assert.True(parts.Count >= 10, $"{parts.Count} parts");
        foreach (var part in parts)
        {
            var found = Assert.Single(Survey(await WriteAsync(lines.Where(line => line != part))).Unreadable);
            Assert.Equal(LogKeys.Of("log"), found.Key);
            Assert.Matches("the part with entry [0-9]+ of this log|a part of this log's snapshot", found.Problem);
        }
    }

    [Fact]
    public async Task A_log_with_a_gap_is_reported_and_the_rest_of_it_is_restored()
    {
        var lines = await ListLongLogAsync();
        var first = lines.First(static line => line.Bytes is > 1000 and < 2000 && line.IsOfPart);
        var (file, target) = (await WriteAsync(lines.Where(line => line != first)), NewCluster());

        var summary = await ImportAsync(
            target, file, new("a test", LeftOut: []) { IsRestore = true, AcceptLoss = true });

        Assert.Equal(1, summary.Counts[ImportResult.Unreadable]);
        await Assert.ThrowsAsync<LogDamagedException>(() => TextsAsync(Open(target), from: 10));
        Assert.Equal(Numbers(31, 60), await TextsAsync(Open(target), from: 31));
    }

    [Fact]
    public async Task A_log_with_a_gap_does_not_overwrite_a_whole_one()
    {
        var lines = await ListLongLogAsync();
        var file = await WriteAsync(lines.Where(static line => !line.IsOfPart));
        await Open(_source).AppendAsync(Numbered(60));

        var summary = await ImportAsync(_source, file, new("a test", LeftOut: []) { Overwrite = true });

        Assert.Equal(1, summary.Counts[ImportResult.Conflict]);
        Assert.Equal(Numbers(31, 61), await TextsAsync(Open(_source), from: 31));
    }

    /// <summary>Lists a log that has segments, a large batch and a large snapshot, and is trimmed.</summary>
    private async Task<List<ExportLine>> ListLongLogAsync()
    {
        var log = Open(_source);
        for (var i = 0; i < 60; i++)
        {
            await log.AppendAsync(i == 30 ? Batch(new string('x', 300_000)) : Numbered(i));
        }

        await log.SaveSnapshotAsync((await log.GetStateAsync())!, 10, new byte[300_000], trim: true);
        var root = LogRootFormat.Decode(
            Assert.IsType<Outcome.Applied>(await _source.GetAsync(LogKeys.Of("log"))).Current.Payload);
        var lines = await Exporter.ReadAsync(_source, "", after: null, new Pace(_source.Time))
            .SelectMany(static page => page).ToListAsync();

        // The root still holds its closed segments, so their copies are spare.
        var spare = root.Closed.Select(segment => Roots.PartKeys.Of(LogKeys.Of("log"), root.PartOf(segment)).Text);
        return lines.FindAll(line => !spare.Contains(line.Key));
    }

    private async Task<MemoryStream> WriteAsync(IEnumerable<ExportLine> lines)
    {
        using var tally = new ExportTally();
        var file = new MemoryStream();
        var writer = new ExportWriter(file, tally);
        await writer.BeginAsync(await Exporter.DescribeAsync(_source, ExportKind.Export, "", default), default);
        IReadOnlyList<ExportLine>[] pages = [[.. lines]];
        await writer.FinishAsync(pages.ToAsyncEnumerable(), new Pace(_source.Time), default);
        return file;
    }

    private static ExportSurvey Survey(Stream file) => new(file, wants: null, new LogSurvey(), default);

    private static async Task<ImportSummary> ImportAsync(RegisterClient target, Stream file, ImportOptions options)
    {
        var importer = await Importer.CheckAsync(target, file, Survey(file), options, default);
        await importer.RunAsync(new Pace(target.Time), default).CountAsync();
        return importer.Summary;
    }

    private static Log Open(RegisterClient cluster) =>
        new LogClient(cluster, new LogOptions { TailBytes = 1000 }).GetLog("log");

    private static RegisterClient NewCluster()
    {
        var members = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);
        return new RegisterClient(
            members,
            [.. members.Incarnations.Select(one => new MemoryAcceptor(one, members))],
            options: new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) });
    }
}
