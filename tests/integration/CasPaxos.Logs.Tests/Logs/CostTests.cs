using CasPaxos.Testing;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Logs;

/// <summary>Counts requests, bytes and rows at the acceptors.</summary>
public sealed class CostTests(ITestOutputHelper output)
{
    private readonly MemoryLogs _cluster = new();

    /// <summary>The greatest counts. An acceptor that a quorum did not need may have missed requests.</summary>
    private (long RootRequests, long Accepts, long Bytes, long ScannedRows) Counts =>
        _cluster.Acceptors.Select(static acceptor => acceptor.Counts).Max();

    /// <summary>The output shows what each size of the tail costs.</summary>
    [Theory]
    [InlineData(1, 4)]
    [InlineData(1, 8)]
    [InlineData(1, 16)]
    [InlineData(100, 8)]
    public async Task An_append_costs_one_round_and_its_bytes_do_not_grow_with_the_log(int entries, int tailKibibytes)
    {
        const int Appends = 300;
        var log = _cluster.Open(options: new() { TailBytes = tailKibibytes * 1024 });
        await log.AppendAsync(Numbered(0));
        var before = Counts;

        for (var i = 0; i < Appends; i++)
        {
            await log.AppendAsync(Numbered(i, entries));
        }

        var (accepts, bytes) = (Counts.Accepts - before.Accepts, (Counts.Bytes - before.Bytes) / Appends);
        output.WriteLine(
            $"{entries} entries, tail {tailKibibytes} KiB: {accepts / (double)Appends:F2} accepts, {bytes} bytes");
        Assert.InRange(Counts.RootRequests - before.RootRequests, Appends * 2 / 3, Appends + 4);
        Assert.Single((await log.GetStateAsync())!.Root.Eras);
        Assert.InRange(bytes, 1, 6 * Math.Max(entries * 256, tailKibibytes * 1024));
    }

    [Fact]
    public async Task Opening_is_one_read_and_a_page_lists_only_its_own_segments()
    {
        var log = _cluster.Open(options: new() { TailBytes = 1 });
        for (var i = 0; i < 300; i++)
        {
            await log.AppendAsync(Numbered(i));
        }

        await Eventually.ReachedAsync(() => PartsAsync(_cluster.Registers, log), static parts => parts.Count == 300);
        await _cluster.Open().GetStateAsync(); // Repairs an acceptor that lags.

        // An acceptor that lags may still get earlier requests. What the page itself costs shows in every count.
        await Eventually.ReachedAsync(CountAsync, static most => most.RootRequests <= 2 && most.ScannedRows <= 8);

        async Task<(long RootRequests, long ScannedRows)> CountAsync()
        {
            var before = _cluster.Acceptors.Select(static acceptor => acceptor.Counts).ToList();
            var page = await _cluster.Open().ReadPageAsync(250, maxCount: 5);
            Assert.Equal(Numbers(250, 255), page.Entries.Select(Text));
            var counts = before.Zip(_cluster.Acceptors.Select(static acceptor => acceptor.Counts)).ToList();
            return (
                counts.Max(static one => one.Second.RootRequests - one.First.RootRequests),
                counts.Max(static one => one.Second.ScannedRows - one.First.ScannedRows));
        }
    }

    [Fact]
    public async Task Trimmed_entries_leave_no_rows_and_no_bytes_in_the_root()
    {
        var log = _cluster.Open(options: new() { TailBytes = 1, InlineBytesMax = 1000 });
        var sizes = new List<int>();
        for (var round = 0; round < 4; round++)
        {
            for (var i = 0; i < 40; i++)
            {
                await log.AppendAsync(Numbered(0, i % 10 == 0 ? 10 : 1));
            }

            var state = (await log.GetStateAsync())!;
            sizes.Add(Formats.LogRootFormat.Encode((await log.TrimAsync(state, state.Next)).Root).Length);
        }

        await Eventually.HoldsAsync(async () =>
        {
            await log.Register.Context.Parts.CollectAsync(log.Register.Key, default);
            await _cluster.Registers.EraseDeletedAsync("", Registers.RegisterClient.TombstoneAgeDefault);
            return _cluster.Acceptors.All(static acceptor => acceptor.Rows.Count == 1);
        });
        Assert.InRange(sizes[^1], 0, sizes[0] + 16);
    }
}
