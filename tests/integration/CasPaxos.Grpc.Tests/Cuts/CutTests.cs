using System.Globalization;
using CasPaxos.Changes;
using CasPaxos.Cuts;
using CasPaxos.Erasing;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests.Cuts;

/// <summary>What a cut of real stores contains (rules 31 to 33).</summary>
public sealed class CutTests
{
    [Fact]
    public Task Two_dependent_writes_are_never_torn_on_nodes_beside_a_database() => CheckWriterAsync("nnp", 5, null);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("nnn", null)]
    [InlineData("ppp", null)]
    [InlineData("nnn", 0)]
    [InlineData("ppp", 0)]
    [InlineData("nnp", 1)]
    public Task Two_dependent_writes_are_never_torn(string kinds, int? down) => CheckWriterAsync(kinds, 20, down);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("nnn")]
    [InlineData("ppp")]
    public async Task Changes_deletions_erasures_and_creations_during_the_scan_do_not_show(string kinds)
    {
        await using var cluster = await CutCluster.StartAsync(kinds);
        var expected = await cluster.FillAsync(400);
        await cluster.PutAsync(SystemKeys.Verification.Text, expected[SystemKeys.Verification.Text] = "system");
        await cluster.ApplyAsync("m/0399", new Change.Delete(null));
        expected.Remove("m/0399");
        await using var cut = await Cut.TakeAsync(cluster.Client, default);
        var pages = 0;

        // Each block of changes is longer than a page, and lies ahead of the scan.
        var found = await CutCluster.ReadAsync(cut, limit: 20, afterPage: () => ++pages > 3
            ? Task.CompletedTask
            : Task.WhenAll(Enumerable.Range(100 * pages, 100).Select(i => ChangeAsync($"m/{i:0000}", pages))));

        Assert.Equal(expected, found);
        Assert.True(pages >= 20);
        Assert.Equal(expected, await CutCluster.ReadAsync(cut, limit: RegisterPage.Max));
        Assert.Empty((await cluster.Client.ListAsync(new ListQuery("m/01"))).Registers);

        async Task ChangeAsync(string key, int block)
        {
            await (block == 1 ? cluster.ApplyAsync(key, new Change.Delete(null)) : cluster.PutAsync(key, "second"));
            if (block == 1)
            {
                await Eventually.HoldsAsync(
                    async () => await cluster.Client.EraseAsync(new(key)) == ErasureResult.Erased);
            }
            else if (block == 2)
            {
                await cluster.PutAsync($"{key}/new", "second");
            }
        }
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("nnn")]
    [InlineData("ppp")]
    public async Task A_value_that_is_longer_than_a_frame_passes_and_pages_are_bounded_by_bytes(string kinds)
    {
        await using var cluster = await CutCluster.StartAsync(kinds);
        var value = new byte[20 * 1024 * 1024];
        new Random(1).NextBytes(value);
        await cluster.ApplyAsync("a", new Change.Put(value));
        await cluster.PutAsync("b", "small");
        var scans = await Task.WhenAll(cluster.Client.Configurations.Stripes[0].Queues.Select(static queue =>
            queue.Acceptor.ScanAsync(new ScanRequest(1, "a", null, 1) { WithValues = true }, default)));
        await using var cut = await Cut.TakeAsync(cluster.Client, default);

        var live = await cut.ReadAsync(after: null, limit: 100, default);
        await cluster.PutAsync("a", "small");
        var saved = await cut.ReadAsync(after: null, limit: 100, default);

        Assert.Contains(scans, scan => scan.Rows is [var row] && row.Value.Span.EndsWith(value));
        Assert.All([live, saved], page =>
        {
            Assert.True(Assert.Single(page.Registers).Value.Span.SequenceEqual(value));
            Assert.Equal(new RegisterKey("a"), page.Next);
        });
    }

    [Fact]
    public async Task Another_process_goes_on_with_a_cut_that_was_kept_until_it_is_disposed()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        var expected = await cluster.FillAsync(10);
        var first = await Cut.TakeAsync(cluster.Client, default);
        first.IsKept = true;
        await first.DisposeAsync();
        await cluster.PutAsync("m/0009", "second");
        var other = await cluster.ConnectAsync();

        await using (var second = await Cut.AttachAsync(other, first.Id, default))
        {
            var found = await CutCluster.ReadAsync(second, limit: 2, after: new("m/0004"));

            Assert.Equal(expected.Skip(5).ToDictionary(), found);
            Assert.Equal((first.Id, first.Moment), (second.Id, second.Moment));
        }

        await Eventually.HoldsAsync(() => Task.FromResult(cluster.SavedFiles.Length == 0));
        foreach (var id in (string[])[first.Id, "", first.Id[..^1], "1-2-77.0123456789abcdef0123456789abcdef"])
        {
            var failure = await Assert.ThrowsAsync<CutException>(() => Cut.AttachAsync(other, id, default));
            Assert.Equal(CutProblem.Expired, failure.Problem);
        }
    }

    [Fact]
    public Task A_long_cut_of_small_tables_leaves_no_old_transaction() => OutlastAsync(count: 30, hasLog: false);

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_long_cut_of_large_tables_leaves_no_old_transaction() => OutlastAsync(count: 10_100, hasLog: true);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("nnn")]
    [InlineData("ppp")]
    public async Task A_hold_stops_writes_until_it_ends_by_itself_and_then_does_not_count(string kinds)
    {
        await using var cluster = await CutCluster.StartAsync(kinds);
        await cluster.PutAsync("a", "0");
        ISnapshotStore[] stores = [cluster.SnapshotsOf(0), cluster.SnapshotsOf(1)];
        var ids = await Task.WhenAll(stores.Select(static store => store.OpenAsync(epoch: 1, default)));
        await Task.WhenAll(stores.Select((store, i) => store.HoldAsync(ids[i], Hold.LimitMax, default)));

        await cluster.PutAsync("a", "1"); // It needs one of the two.

        Assert.Contains(false, await Task.WhenAll(stores.Select((store, i) => store.ReleaseAsync(ids[i], default))));
        await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => stores[0].HoldAsync(ids[0], TimeSpan.FromMilliseconds(50), default));
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores[0].OpenAsync(epoch: 2, default));
    }

    private static async Task CheckWriterAsync(string kinds, int cuts, int? down)
    {
        await using var cluster = await CutCluster.StartAsync(kinds);
        await cluster.FillAsync(50);
        await (down is { } slot ? cluster.StopAsync(slot) : Task.CompletedTask);
        using var stop = new CancellationTokenSource();
        var acknowledged = 0;
        var writing = Task.Run(async () =>
        {
            for (var number = 1; !stop.IsCancellationRequested; Volatile.Write(ref acknowledged, number++))
            {
                await cluster.PutAsync("a", $"{number}");
                await cluster.PutAsync("z", $"{number}");
            }
        });

        for (var i = 0; i < cuts; i++)
        {
            var before = await OvertakeAsync();
            await using var cut = await Cut.TakeAsync(cluster.Client, default);
            await OvertakeAsync();
            var found = await CutCluster.ReadAsync(cut, limit: 5);

            var a = int.Parse(found["a"], CultureInfo.InvariantCulture);
            Assert.InRange(int.Parse(found["z"], CultureInfo.InvariantCulture), Math.Max(before, a - 1), a);
            Assert.Equal(52, found.Count);
        }

        await stop.CancelAsync();
        await writing;

        async Task<int> OvertakeAsync()
        {
            var wanted = Volatile.Read(ref acknowledged) + 2;
            await Eventually.HoldsAsync(() => Task.FromResult(acknowledged >= wanted || writing.IsFaulted));
            await (writing.IsFaulted ? writing : Task.CompletedTask);
            return wanted;
        }
    }

    private static async Task OutlastAsync(int count, bool hasLog)
    {
        await using var cluster = await CutCluster.StartAsync("ppp", rollAfter: TimeSpan.FromMilliseconds(100));
        await cluster.SetChangeLogsAsync(hasLog);
        var expected = await cluster.FillAsync(count);
        await using var cut = await Cut.TakeAsync(cluster.Client, default);

        // The last keys are beyond the pages of a small table.
        var last = expected.Keys.Order(StringComparer.Ordinal).Reverse().ToArray();
        foreach (var round in (int[])[1, 2, 3])
        {
            await cluster.PutAsync(last[0], $"hot {round}");
            await cluster.PutAsync(last[round], "changed");
            await cluster.PutAsync($"{last[round]}/new", "new");
            await cluster.ApplyAsync(last[10 + round], new Change.Delete(Expected: null));
            await cluster.Client.EraseAsync(new(last[10 + round]));
            var now = await cluster.Server!.ExecuteAsync("SELECT now()::text");
            await Eventually.HoldsAsync(async () => 0L.Equals(await cluster.Server.ExecuteAsync(
                $"SELECT count(*) FROM pg_stat_activity WHERE backend_xmin IS NOT NULL AND xact_start < '{now}'")));
        }

        Assert.Equal(expected, await CutCluster.ReadAsync(cut, limit: count / 4, after: new RegisterKey("a")));
    }
}
