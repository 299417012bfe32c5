using System.Text;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using static CasPaxos.Registers.Tests.Imports;

namespace CasPaxos.Registers.Tests;

/// <summary>Large values and logs travel whole, whatever their writers and the collector do meanwhile.</summary>
public sealed class ExportedPartsTests
{
    private static readonly ImportOptions Import = new("a test", LeftOut: []);
    private static readonly ImportOptions Restore = Import with { IsRestore = true, AcceptLoss = true };
    private static readonly Guid LogId = Guid.NewGuid();

    private readonly RegisterClient _source = NewCluster();
    private readonly RegisterClient _target = NewCluster();

    [Fact]
    public async Task A_prefix_takes_the_parts_of_its_roots_and_no_others()
    {
        var longKey = $"a/{new string('k', 1000)}";
        await WriteAsync(_source, "a/1", 1);
        await WriteAsync(_source, longKey, 2);
        await WriteAsync(_source, "b/1", 3);

        var (part, all) = (await ExportAsync(_source, "a/"), await ExportAsync(_source));

        Assert.Equal("2 Created", await ImportAsync(_target, part, Import));
        Assert.Equal((1, 2), (await ReadAsync(_target, "a/1"), await ReadAsync(_target, longKey)));
        Assert.Equal(10, await CountPartsAsync(_target));
        Assert.Equal("1 Created, 2 Skipped", await ImportAsync(_target, all, Import with { Prefix = "b" }));
        Assert.Equal((3, 15), (await ReadAsync(_target, "b/1"), await CountPartsAsync(_target)));
    }

    [Fact]
    public async Task No_collector_takes_the_parts_of_an_interrupted_restore()
    {
        await WriteAsync(_source, "a", 1);
        var file = await ExportAsync(_source);
        var first = await CheckAsync(_target, file, Restore);
        await first.RunAsync(new Pace(TimeProvider.System, rate: 1), default).FirstAsync();

        Assert.Equal((0, 1), (await SweepAsync(_target), await CountPartsAsync(_target)));
        Assert.Equal("1 Created", await ImportAsync(_target, file, Restore));
        Assert.Empty(await PartStore.Of(_target).RestsAsync(default));
        Assert.Equal((0, 1), (await SweepAsync(_target), await ReadAsync(_target, "a")));
    }

    [Fact]
    public async Task An_import_brings_back_a_value_whose_parts_were_collected()
    {
        await WriteAsync(_source, "a", 1);
        var file = await ExportAsync(_source);
        await WriteAsync(_source, "a", 2);
        await SweepAsync(_source);

        Assert.Equal("1 Conflict", await ImportAsync(_source, file, Import));
        Assert.Equal("1 Overwritten", await ImportAsync(_source, file, Import with { Overwrite = true }));
        await SweepAsync(_source);
        Assert.Equal((1, 5), (await ReadAsync(_source, "a"), await CountPartsAsync(_source)));
    }

    [Fact]
    public async Task A_listing_follows_a_value_that_is_overwritten_and_a_log_that_is_trimmed_while_it_is_read()
    {
        await PutAsync(_source, "a=1");
        await WriteAsync(_source, "big", 1);
        await WriteLogAsync(first: 0, next: 3);

        var file = await ListAsync(async page =>
        {
            if (page is [{ Key: "a" }])
            {
                await WriteAsync(_source, "big", 2);
                await WriteLogAsync(first: 2, next: 5);
                await SweepAsync(_source);
            }
        });

        Assert.Equal("3 Created", await ImportAsync(_target, file, Restore));
        var log = Root.Decode((await GetAsync(_target, "log")).Payload).Named[0];
        var segments = await PartStore.Of(_target).ListAsync(new("log"), log, 10, withValues: false, default);
        Assert.Equal((2, 2), (await ReadAsync(_target, "big"), log.First));
        Assert.Equal([2, 3, 4], segments.Parts.Select(static part => part.Index));
    }

    [Fact]
    public async Task A_log_whose_format_the_import_cannot_read_is_never_overwritten()
    {
        await WriteLogAsync(first: 0, next: 2);
        var file = await ExportAsync(_source);
        await WriteLogAsync(first: 1, next: 4);
        var before = await GetAsync(_source, "log");

        Assert.Equal("1 Conflict", await ImportAsync(_source, file, Import with { Overwrite = true }));

        Assert.Equal(before.ETag, (await GetAsync(_source, "log")).ETag);
    }

    [Fact]
    public async Task A_salvaged_value_that_lacks_a_part_is_reported_and_the_collector_stays_at_rest()
    {
        await WriteAsync(_source, "a", 1);
        await WriteAsync(_source, "b", 2);
        using var tally = new ExportTally();
        var (file, pace) = (new MemoryStream(), new Pace(_source.Time));
        var (writer, header) = (new ExportWriter(file, tally), await DescribeAsync(ExportKind.Salvage));
        await writer.BeginAsync(header, default);
        var lines = await Exporter.ReadAsync(_source, "", null, pace).SelectMany(static page => page).ToListAsync();
        await writer.FinishAsync(new[] { lines[1..] }.ToAsyncEnumerable(), pace, default);

        Assert.Equal("a", Assert.Single(new ExportSurvey(file, null, logs: null, default).Unreadable).Key.Text);
        Assert.Equal("1 Created, 1 Unreadable", await ImportAsync(_target, file.ToArray(), Restore));
        Assert.Equal([PartStore.Loss], await PartStore.Of(_target).RestsAsync(default));
        Assert.Equal((2, 0), (await ReadAsync(_target, "b"), await SweepAsync(_target)));
    }

    [Fact]
    public async Task A_part_has_no_value_so_that_earlier_releases_refuse_the_file()
    {
        await WriteAsync(_source, "a", 1);

        var lines = Encoding.UTF8.GetString(await ExportAsync(_source)).Split('\n');

        Assert.Matches("^{\"key\":\"[^\"]+\",\"part\":\"[^\"]+\"}$", lines[1]);
        Assert.Contains("\"registers\":1,", lines[^2]);
    }

    private static async Task<Snapshot> GetAsync(RegisterClient cluster, string key) =>
        Assert.IsType<Outcome.Applied>(await cluster.GetAsync(new RegisterKey(key))).Current;

    /// <summary>Writes five chunks of one byte.</summary>
    private static async Task WriteAsync(RegisterClient cluster, string key, byte fill)
    {
        var value = Enumerable.Repeat(fill, (4 * Manifest.ChunkBytes) + 1).ToArray();
        var expected = LargeValue.Open(await GetAsync(cluster, key)).ETag;
        Assert.IsType<Outcome.Applied>(await LargeValues.WriteAsync(cluster, new(key), expected, value, default));
    }

    private static async Task<int> ReadAsync(RegisterClient cluster, string key) =>
        (await LargeValues.ReadAsync(cluster, new(key), await GetAsync(cluster, key), default)).Payload.Span[^1];

    private static async Task<long> SweepAsync(RegisterClient cluster) =>
        (await PartStore.Of(cluster).Collector.SweepAsync("", TimeSpan.Zero, default)).Deleted;

    private static async Task<int> CountPartsAsync(RegisterClient cluster) =>
        (await PartStore.Of(cluster).Registers.ListAsync(new ListQuery(PartKeys.Prefix))).Registers.Count;

    private async Task WriteLogAsync(long first, long next)
    {
        var key = new RegisterKey("log");
        var root = new Root(RootKind.Log, [new(LogId, first, long.MaxValue)], [], default);
        Assert.IsType<Outcome.Applied>(await _source.PutAsync(key, root.Encode()));
        for (var index = first; index < next; index++)
        {
            await PartStore.Of(_source).CreateAsync(key, new(LogId, index), new[] { (byte)index }, default);
        }
    }

    private Task<ExportHeader> DescribeAsync(ExportKind kind) => Exporter.DescribeAsync(_source, kind, "", default);

    /// <summary>Exports all registers, and does something after each page.</summary>
    private async Task<byte[]> ListAsync(Func<IReadOnlyList<ExportLine>, Task> meanwhile)
    {
        using var tally = new ExportTally();
        var (file, pace) = (new MemoryStream(), new Pace(_source.Time));
        var writer = new ExportWriter(file, tally);
        await writer.BeginAsync(await DescribeAsync(ExportKind.Export), default);
        var pages = Exporter.ReadAsync(_source, "", null, pace).Select(async (page, _, _) =>
        {
            await meanwhile(page);
            return page;
        });
        await writer.FinishAsync(pages, pace, default);
        return file.ToArray();
    }
}
