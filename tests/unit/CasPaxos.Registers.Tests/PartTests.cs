using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Tests;

/// <summary>Parts and their collector, for roots of any kind (rules 34 and 36).</summary>
public sealed class PartTests
{
    private static readonly RegisterKey Key = new("root");
    private static readonly byte[] One = [1];

    private readonly Cluster _cluster = new();
    private readonly RegisterClient _client;
    private readonly Guid _id = Guid.NewGuid();

    public PartTests() => _client = _cluster.Client(Cluster.Patient);

    private PartStore Parts => _client.Parts;

    [Fact]
    public async Task A_part_never_changes_and_applications_neither_see_nor_reach_it()
    {
        await CreateAsync(_id, count: 5);
        await _client.PutAsync(Key, One);

        await Parts.CreateAsync(Key, new(_id, 0), One, default);
        await Assert.ThrowsAsync<InvalidDataException>(() => Parts.CreateAsync(Key, new(_id, 0), new byte[2], default));
        await Assert.ThrowsAsync<ArgumentException>(() => _client.GetAsync(PartKeys.Of(Key, new(_id, 0))));

        var first = await _client.ListAsync(new ListQuery("") { Limit = 2, IsProbe = true });
        var second = await _client.ListAsync(new ListQuery("") { Limit = 2, After = first.Next });
        Assert.Equal([Key], first.Registers.Concat(second.Registers).Select(one => one.Key));
        var page = await Parts.ListAsync(Key, new(_id, 1, 3), limit: 2, withValues: true, default);
        Assert.Equal([1, 2, 3], [.. page.Parts.Select(one => one.Index), page.Next!.Value]);
    }

    [Fact]
    public async Task The_collector_keeps_a_named_range_and_ends_only_an_upload_that_stands_still()
    {
        var (upload, age) = (Guid.NewGuid(), TimeSpan.FromTicks(TimeSpan.TicksPerMillisecond));
        await _client.PutAsync(Key, new Root(RootKind.Log, [new(_id, 2, 1500)], [upload], One).Encode());
        await CreateAsync(_id, count: 1503);
        await CreateAsync(upload, count: 1);

        var first = await Parts.Collector.SweepAsync("ro", TimeSpan.FromHours(1), default);
        await CreateAsync(upload, count: 2);
        var advanced = await Parts.Collector.SweepAsync("ro", TimeSpan.FromHours(1), default);
        await Task.Delay(10 * age);
        var still = await Parts.Collector.SweepAsync("ro", age, default);

        Assert.Equal([new(4, 0, 1, 0), new(0, 0, 1, 0), new(2, 1, 0, 0)], [first, advanced, still]);
        var root = Root.Decode(((Outcome.Applied)await _client.GetAsync(Key)).Current.Payload);
        Assert.Equal((1, 0, 1), (root.Named.Length, root.Pending.Length, root.Body.Length));
    }

    [Fact]
    public async Task A_root_of_a_newer_format_permits_nothing()
    {
        var root = new Root(RootKind.Log, [], [], default).Encode();
        root[8]++;
        await _client.PutAsync(Key, root);
        await CreateAsync(_id, count: 2);

        Assert.Equal(new(0, 0, 0, Skipped: 2), await Parts.Collector.SweepAsync("", TimeSpan.Zero, default));
    }

    [Fact]
    public async Task A_damaged_root_does_not_stop_the_sweep()
    {
        await _client.PutAsync(new("a"), new Root(RootKind.Value, [], [_id], default).Encode());
        await Parts.CreateAsync(new("a"), new(_id, 0), One, default);
        await CreateAsync(_id, count: 2);

        Assert.Equal(new(2, 0, Waiting: 1, 0), await Parts.Collector.SweepAsync("", TimeSpan.Zero, default));
    }

    [Theory]
    [InlineData("")]
    [InlineData("ro")]
    public async Task A_verification_repairs_parts_and_finds_a_value_that_has_lost_one(string prefix)
    {
        var writer = _cluster.ClientWithout(2);
        var manifest = await writer.Parts.UploadAsync(Key, _id, 0, new byte[Manifest.ChunkBytes + 1], default);
        await writer.PutAsync(Key, LargeValue.Encode(manifest));

        var repaired = await VerifyAsync();
        await writer.PutAsync(Key, LargeValue.Encode(manifest with { Id = Guid.NewGuid() }));
        var lost = await VerifyAsync();

        Assert.Equal(3, repaired.Count(one => one is { State: CopyState.Missing, Repaired: true }));
        Assert.DoesNotContain(repaired, one => one.State == CopyState.Incomplete);
        Assert.Equal(3, lost.Count(one => one is { State: CopyState.Incomplete, Key: "root" }));

        ValueTask<List<Finding>> VerifyAsync() => new Verifier(_client, new Pace(TimeProvider.System), repair: true)
            .RunAsync(new() { Prefix = prefix }, default).SelectMany(page => page).ToListAsync();
    }

    [Fact]
    public async Task A_verification_finds_all_parts_of_a_value_that_fills_several_pages()
    {
        var manifest = await Parts.UploadAsync(Key, _id, 0, new byte[40 * Manifest.ChunkBytes], default);
        await _client.PutAsync(Key, LargeValue.Encode(manifest));

        var findings = await new Verifier(_client, new Pace(TimeProvider.System), repair: false)
            .RunAsync(new(), default).SelectMany(page => page).ToListAsync();

        Assert.DoesNotContain(findings, one => one.State == CopyState.Incomplete);
    }

    [Fact]
    public async Task A_deleted_part_leaves_no_tombstone()
    {
        var client = new Cluster(slots: 1).Client(Cluster.Patient);
        await client.Parts.CreateAsync(Key, new(_id, 0), One, default);

        Assert.Equal(1, await client.Parts.CollectAsync(Key, default));

        Assert.Empty((await client.Lister.ScanAsync(new(PartKeys.Prefix), default, isPatient: true, default)).Rows);
    }

    [Fact]
    public async Task A_restore_stops_all_collection_and_after_a_loss_only_a_new_value_condemns_parts()
    {
        await CreateAsync(_id, count: 2);
        await Parts.RestAsync(PartStore.Loss, default);
        await Parts.RestAsync("restore", default);

        var duringRestore = await Parts.Collector.CollectAsync(Key, [], isReplaced: true, default);
        await Parts.ResumeAsync("restore", default);
        var sweep = await Parts.Collector.SweepAsync("", TimeSpan.Zero, default);

        Assert.Equal((0, 0, PartStore.Loss), (duringRestore.Deleted, sweep.Deleted, sweep.Rest));
        Assert.Equal(0, await Parts.CollectAsync(Key, default));
        Assert.Equal(2, (await Parts.Collector.CollectAsync(Key, [], isReplaced: true, default)).Deleted);
    }

    [Fact]
    public async Task Tombstones_of_parts_that_a_missing_slot_has_left_are_erased_by_the_next_sweep()
    {
        await CreateAsync(_id, count: 2);
        Assert.Equal(2, await _cluster.ClientWithout(2).Parts.CollectAsync(Key, default));

        Assert.Equal(2, (await _client.EraseDeletedAsync("", TimeSpan.FromHours(1))).Erased);
    }

    [Fact]
    public async Task Transfers_share_their_window_and_all_give_up_after_one_outage()
    {
        var (window, answer, begun) = (new ChunkWindow(2), new TaskCompletionSource<Outcome.Unavailable?>(), 0);

        var transfers = Task.WhenAll(Enumerable.Range(0, 10).Select(_ => window.RunAsync(8, TransferAsync, default)));
        var inFlight = begun;
        answer.SetResult(new Outcome.Unavailable("no quorum"));

        Assert.All(await transfers, Assert.NotNull);
        Assert.Equal((2, 2), (inFlight, begun));

        Task<Outcome.Unavailable?> TransferAsync(int number)
        {
            Interlocked.Increment(ref begun);
            return answer.Task;
        }
    }

    private async Task CreateAsync(Guid id, int count)
    {
        foreach (var some in Enumerable.Range(0, count).Chunk(256))
        {
            await Task.WhenAll(some.Select(index => Parts.CreateAsync(Key, new(id, index), One, default)));
        }
    }
}
