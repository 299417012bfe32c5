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

        var options = new ImportOptions("a test", LeftOut: []) { Overwrite = true, IsRestore = !intoItsOwnCluster };
        await (await Importer.CheckAsync(target, file, options, default)).RunAsync(pace, default).CountAsync();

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
