using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Testing;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Logs;

/// <summary>What users of a log see.</summary>
public sealed class LogTests
{
    private readonly MemoryLogs _cluster = new();

    [Fact]
    public async Task Entries_of_all_sizes_are_read_from_every_index_and_in_pages()
    {
        var (log, random, written) = (_cluster.Open(), new Random(1), new List<byte[]>());
        int[] sizes = [0, 1, 300, 9000, 300, 200_000, 300, 3_000_000, 5];
        foreach (var size in sizes)
        {
            byte[][] entries = [new byte[size], new byte[size / 2]];
            Array.ForEach(entries, random.NextBytes);
            Assert.Equal(written.Count, (await log.AppendAsync(new LogBatch(entries[0], entries[1]))).Index);
            written.AddRange(entries);
        }

        var reader = _cluster.Open();
        var all = await reader.ReadAsync(0).ToListAsync();
        Assert.True(written.Zip(all).All(static pair => pair.Second.Data.Span.SequenceEqual(pair.First)));
        Assert.Equal(
            written.Select((_, i) => written.Take(i).Sum(one => one.LongLength)), all.Select(one => one.Offset));
        for (var from = 0; from <= written.Count + 1; from++)
        {
            var page = await reader.ReadPageAsync(from, maxCount: 3, maxBytes: int.MaxValue);
            Assert.Equal(all.Skip(from).Take(3).Select(one => one.Offset), page.Entries.Select(one => one.Offset));
            Assert.Equal(from + page.Entries.Count, page.Next);
        }

        Assert.Equal(2, (await reader.ReadPageAsync(4, maxBytes: 301)).Entries.Count);
    }

    [Fact]
    public async Task Of_several_writers_at_one_index_exactly_one_wins()
    {
        var wins = await Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            var (log, won) = (_cluster.Open(options: new() { TailBytes = 1000 }), 0);
            for (var next = 0L; next < 60;)
            {
                var result = await log.AppendAsync(Numbered(next), next);
                (next, won) = (result.State!.Next, won + (result.Applied ? 1 : 0));
            }

            return won;
        }));

        Assert.Equal(60, wins.Sum());
        Assert.Equal(Numbers(0, 60), await TextsAsync(_cluster.Open()));
        Assert.Equal(new AppendResult(false, 0, null), await _cluster.Open("other").AppendAsync(Batch("a"), 1));
    }

    [Fact]
    public async Task Rule_38_A_takeover_ends_the_former_writer_and_other_changes_do_not()
    {
        var (first, other) = (await _cluster.Open().TakeOverAsync(), _cluster.Open());
        var state = (await first.AppendAsync(Batch("a", "b"))).State!;
        await other.TrimAsync(state, 1);
        await other.SaveSnapshotAsync(state, 1, new byte[5000], trim: false);
        Assert.True((await other.SetMetadataAsync(new Dictionary<string, string> { ["k"] = "v" })).Applied);
        await first.AppendAsync(Batch("c"));
        await Assert.ThrowsAsync<LogConflictException>(() => other.AppendAsync(Batch("plain")));

        var second = await other.TakeOverAsync();

        await Assert.ThrowsAsync<LogConflictException>(() => first.AppendAsync(Batch("late")));
        await Assert.ThrowsAsync<LogConflictException>(() => first.ReplaceAsync(new byte[1]));
        await Assert.ThrowsAsync<LogConflictException>(() => first.DeleteAsync());
        await first.ReleaseAsync();
        await second.AppendAsync(Batch("d"));
        await second.ReleaseAsync();
        await first.Log.AppendAsync(Batch("e"));
        Assert.Equal(["b", "c", "d", "e"], await TextsAsync(other, 1));
    }

    [Fact]
    public async Task A_writer_of_an_absent_log_writes_nothing_and_overlooks_nothing()
    {
        var (one, two) = (await _cluster.Open().TakeOverAsync(false), await _cluster.Open().TakeOverAsync(false));
        Assert.Null(await one.Log.GetStateAsync());
        Assert.True((await _cluster.Open().CreateAsync(new Dictionary<string, string> { ["k"] = "v" })).Created);

        var id = (await one.AppendAsync(Batch("a"))).State!.Id;

        Assert.Equal("v", one.State!.Metadata["k"]);
        await Assert.ThrowsAsync<LogConflictException>(() => two.AppendAsync(Batch("b")));
        await Assert.ThrowsAsync<LogConflictException>(() => two.DeleteAsync());
        await one.DeleteAsync();
        Assert.NotEqual(id, (await one.AppendAsync(Batch("c"))).State!.Id);
        Assert.Equal(["c"], await TextsAsync(two.Log));
    }

    [Fact]
    public async Task Metadata_has_an_ETag_that_only_its_own_changes_end()
    {
        var (log, metadata) = (_cluster.Open(), new Dictionary<string, string> { ["ü\n"] = "" });
        Assert.Equal((null, false), await log.SetMetadataAsync(metadata));
        var (created, _) = await log.CreateAsync();
        await log.TrimAsync((await log.AppendAsync(Numbered(0, 100))).State!, 50);

        var (state, applied) = await log.SetMetadataAsync(metadata, created.MetadataETag);

        Assert.True(applied);
        Assert.False((await log.SetMetadataAsync(metadata, created.MetadataETag)).Applied);
        var (again, isNew) = await _cluster.Open().CreateAsync();
        Assert.Equal((false, state!.MetadataETag, 1), (isNew, again.MetadataETag, again.Version));
        Assert.Equal(metadata, again.Metadata);
    }

    [Fact]
    public async Task Rule_40_Trims_snapshots_and_deletions_leave_no_parts_and_are_no_end_of_the_log()
    {
        var writer = await _cluster.Open().TakeOverAsync();
        var log = writer.Log;
        for (var i = 0; i < 20; i++)
        {
            await writer.AppendAsync(Numbered(i * 10, 10, bytes: i == 3 ? 50_000 : 1000));
        }

        var old = writer.State!;
        var first = await log.SaveSnapshotAsync(old, 5, new byte[2000], trim: false);
        var state = await log.SaveSnapshotAsync(old, 195, new byte[600_000], trim: true);
        await Eventually.ReachedAsync(() => PartsAsync(_cluster.Registers, log), static parts => parts.Count == 3 + 1);

        Assert.Equal((195, 195, 10_000), (state.First, state.SnapshotIndex, state.Bytes));
        Assert.Equal(195, (await Assert.ThrowsAsync<LogTrimmedException>(() => log.ReadPageAsync(old, 0))).First);
        await Assert.ThrowsAsync<LogTrimmedException>(() => log.ReadSnapshotAsync(first));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => log.TrimAsync(state, 196));
        Assert.Equal(195, (await log.SaveSnapshotAsync(old, 100, new byte[1], trim: true)).SnapshotIndex);
        Assert.Equal(600_000, (await log.ReadSnapshotAsync(state))!.Data.Length);
        Assert.Equal(Numbers(195, 200), await TextsAsync(log, 195));
        Assert.True(await log.DeleteAsync());
        await Eventually.ReachedAsync(() => PartsAsync(_cluster.Registers, log), static parts => parts.Count == 0);
        await Assert.ThrowsAsync<LogConflictException>(() => log.ReadPageAsync(old, 0));
        Assert.False(await log.DeleteAsync());
    }

    [Fact]
    public async Task A_snapshot_is_replaced_at_its_index_but_not_by_one_from_before_a_replacement()
    {
        var writer = await _cluster.Open().TakeOverAsync();
        var before = (await writer.AppendAsync(Batch("a"))).State!;
        await writer.Log.SaveSnapshotAsync(before, 1, new byte[1], trim: false);
        Assert.Equal(2, (await writer.Log.SaveSnapshotAsync(before, 1, new byte[2], trim: false)).SnapshotBytes);

        var replaced = await writer.ReplaceAsync(Array.Empty<byte>());

        Assert.Equal((1, 1, 2), (replaced.First, replaced.Next, replaced.Version));
        Assert.Equal(0, (await writer.Log.SaveSnapshotAsync(before, 1, new byte[3], trim: false)).SnapshotBytes);
        await Assert.ThrowsAsync<LogConflictException>(() => writer.Log.DeleteAsync(before));
    }

    [Fact]
    public async Task A_missing_part_is_damage_and_a_trim_gets_past_it()
    {
        var log = _cluster.Open(options: new() { TailBytes = 1 });
        for (var i = 0; i < 12; i++)
        {
            await log.AppendAsync(Numbered(i));
        }

        await PartStore.Of(_cluster.Registers).Registers.DeleteAsync((await PartsAsync(_cluster.Registers, log))[2]);

        Assert.Contains("entry 2", (await Assert.ThrowsAsync<LogDamagedException>(() => TextsAsync(log))).Message);
        await log.TrimAsync((await log.GetStateAsync())!, 3);
        Assert.Equal(Numbers(3, 12), await TextsAsync(log, 3));
    }

    [Fact]
    public async Task Retention_finds_its_index_by_time_and_by_size()
    {
        var log = _cluster.Open(options: new() { TailBytes = 1000 });
        for (var i = 0; i < 40; i++)
        {
            await log.AppendAsync(Numbered(2 * i, 2, bytes: 100));
        }

        var state = await log.TrimAsync((await log.GetStateAsync())!, 5);

        var entries = await log.ReadAsync(state, 5).ToListAsync();
        foreach (var time in entries.SelectMany(static one => new[] { one.Time, one.Time.AddTicks(1) }))
        {
            Assert.Equal(5 + entries.Count(one => one.Time < time), await log.FindTimeAsync(state, time));
        }

        long[] offsets = [0, 400, 401, 4000, 4001, 7801];
        var found = await Task.WhenAll(offsets.Select(one => log.FindOffsetAsync(state, one)));
        Assert.Equal([5, 5, 6, 40, 42, 80], found);
    }

    [Fact]
    public async Task A_follower_waits_for_the_log_gets_every_entry_and_hears_of_a_deletion()
    {
        await using var logs = new LogClient(_cluster.Registers);
        var log = logs.GetLog("log");
        await using var follower = logs.GetLog("log").FollowAsync(2).GetAsyncEnumerator();
        var waiting = follower.MoveNextAsync();

        for (var i = 0; i < 100; i++)
        {
            await log.AppendAsync(Numbered(i, bytes: 2000));
        }

        for (var i = 2; i < 100; i++, waiting = follower.MoveNextAsync())
        {
            Assert.True(await waiting);
            Assert.Equal($"{i}", Text(follower.Current));
        }

        await log.DeleteAsync();
        await Assert.ThrowsAsync<LogConflictException>(async () => await waiting);
    }

    [Fact]
    public async Task Any_text_is_a_name_and_is_listed_by_its_prefix()
    {
        await using var logs = new LogClient(_cluster.Registers, new() { TailBytes = 1 });
        var stem = "a" + string.Concat(Enumerable.Repeat("😀", 300));
        string[] names = ["\0", " ", "A", "a", "a/", "a/1", stem + "1", stem + "2", new('z', 8192)];
        foreach (var name in names.SelectMany(static name => Enumerable.Repeat(name, 6)))
        {
            await logs.GetLog(name).AppendAsync(Batch($"{name}."));
        }

        foreach (var prefix in names.Concat(["", stem, "b"]))
        {
            Assert.Equal(
                names.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).ToHashSet(),
                await logs.ListAsync(prefix).Select(static state => state.Name).ToHashSetAsync());
        }

        Assert.Equal("a/1", (await logs.ListAsync("a", after: "a/").FirstAsync()).Name);
        foreach (var name in names)
        {
            Assert.Equal(Enumerable.Repeat($"{name}.", 6), await TextsAsync(logs.GetLog(name)));
        }
    }

    [Fact]
    public async Task Bad_input_is_refused_before_anything_is_written()
    {
        var log = _cluster.Open();
        var tooMuch = new Dictionary<string, string> { ["k"] = new('v', Log.MetadataBytesMax) };

        Assert.Contains("8193", Assert.Throws<ArgumentException>(() => _cluster.Open(new('a', 8193))).Message);
        Assert.Throws<ArgumentException>(() => _cluster.Open(""));
        Assert.Throws<ArgumentException>(() => _cluster.Open("\ud800"));
        Assert.Throws<ArgumentException>(() => new LogBatch());
        Assert.Throws<ArgumentOutOfRangeException>(() => _cluster.Open(options: new() { TailBytes = 0 }));
        await Assert.ThrowsAsync<ArgumentException>(() => log.CreateAsync(tooMuch));
        await Assert.ThrowsAsync<ArgumentException>(() => log.AppendAsync(new(new byte[1]) { Id = Guid.NewGuid() }));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => log.ReadPageAsync(-1));
        var refused = await Assert.ThrowsAsync<LogUnavailableException>(
            () => _cluster.OpenFaulty("Logs need listings.").Log.AppendAsync(Batch("a")));

        Assert.Contains("need listings", refused.Message);
        Assert.Equal(0, _cluster.Acceptors[0].Counts.Accepts);
        await _cluster.Registers.PutAsync(LogKeys.Of("log"), "text"u8.ToArray());
        await Assert.ThrowsAsync<LogDamagedException>(() => log.AppendAsync(Batch("a")));
    }
}
