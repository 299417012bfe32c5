using CasPaxos.Changes;
using CasPaxos.Locks;
using CasPaxos.Registers.Maintenance;
using static CasPaxos.Registers.Tests.Imports;

namespace CasPaxos.Registers.Tests;

/// <summary>Rule 30: tokens and versions never repeat or fall, whatever is imported, and wherever.</summary>
public sealed class RestoredVersionTests
{
    private static readonly ImportOptions Import = new("a test", LeftOut: [LockQueue.KeyPrefix]);
    private static readonly ImportOptions Restore = Import with { IsRestore = true, AcceptLoss = true };
    private static readonly RegisterKey Job = new($"{LockQueue.KeyPrefix}job");

    private readonly RegisterClient _source = NewCluster();
    private readonly RegisterClient _target = NewCluster();

    [Theory]
    [InlineData(0)]
    [InlineData(60_000_000_000_000)] // Release 5e1264c went ahead of its clock.
    [InlineData(5_000_000_000_000_000)]
    public async Task Tokens_rise_over_restores_of_any_backups_also_into_clusters_that_have_used_the_lock(long floor)
    {
        List<byte[]> files = [await ExportAsync(_source, edit: header => header with { VersionFloor = floor })];
        List<long> tokens = [floor];

        foreach (var file in new[] { 0, 1, 1, 2, 0, 3 })
        {
            var cluster = NewCluster();
            await (file % 2 == 0 ? TokenAsync(cluster) : Task.CompletedTask);
            await ImportAsync(cluster, files[file], Restore);
            tokens.AddRange(await TokenAsync(cluster), await TokenAsync(cluster));
            files.Add(await ExportAsync(cluster));
        }

        Assert.Equal(tokens.Distinct().Order(), tokens);
        Assert.InRange(tokens[^1], 0, 1L << 53);
    }

    [Fact]
    public async Task An_import_raises_the_rows_of_its_target_but_leaves_the_ETags_of_other_values()
    {
        await PutAsync(_source, "deleted=1", "other=1", "same=1");
        var (file, earlier) = (await ExportAsync(_source), NewCluster());
        await ImportAsync(earlier, file, Restore);
        await PutAsync(_target, "deleted=0", "later=0", "mine=0", "other=0", "same=1");
        await Task.WhenAll(_target.DeleteAsync(new("deleted")), _target.DeleteAsync(new("later")));

        await ImportAsync(_target, file, Import with { Overwrite = true });
        await PutAsync(_target, "later=1");

        var reached = (await earlier.ListAsync("")).Registers.Max(one => one.ETag.Version);
        var low = (await _target.ListAsync("")).Registers.Where(one => one.ETag.Version <= reached);
        Assert.Equal([("mine", 1L)], low.Select(one => (one.Key.Text, one.ETag.Version)));
        Assert.Equal("deleted=1 later=1 mine=0 other=1 same=1", await ListAsync(_target));
    }

    [Fact]
    public async Task A_resumed_restore_ends_above_one_that_was_made_meanwhile()
    {
        await PutAsync(_source, "a=1", "b=1");
        var (file, meanwhile) = (await ExportAsync(_source), NewCluster());
        var first = await CheckAsync(_target, file, Restore);
        await first.RunAsync(new Pace(TimeProvider.System, rate: 1), default).FirstAsync();
        await TokenAsync(_target);
        await ImportAsync(meanwhile, file, Restore);
        var token = await TokenAsync(meanwhile);

        await ImportAsync(_target, file, Restore);

        Assert.True(await TokenAsync(_target) > token);
        Assert.All((await _target.ListAsync("")).Registers, one => Assert.True(one.ETag.Version > token));
    }

    [Fact]
    public async Task A_file_of_the_cluster_itself_raises_versions_only_if_the_cluster_was_put_back()
    {
        await PutAsync(_source, "a=1", "a=2", "a=3");
        var (file, putBack) = (await ExportAsync(_source), NewCluster(id: _source.Configuration.ClusterId));
        await PutAsync(putBack, "a=1");
        await TokenAsync(putBack);

        await ImportAsync(_source, file, Import with { Overwrite = true });
        await ImportAsync(putBack, file, Import with { Overwrite = true });

        Assert.Equal((3L, 1L), ((await ReadAsync(_source, "a")).ETag.Version, await TokenAsync(_source)));
        Assert.True((await ReadAsync(putBack, "a")).ETag.Version > 1000 && await TokenAsync(putBack) > 1000);
    }

    [Fact]
    public async Task A_file_from_the_future_or_with_versions_that_JSON_readers_would_round_is_refused()
    {
        var future = await ExportAsync(_source, edit: header => header with { Began = header.Began.AddHours(1) });
        var high = await ExportAsync(_source, edit: header => header with { VersionFloor = (1L << 53) - 5 });

        Assert.Contains("Correct the clock", await RefusalAsync(_target, future, Restore));
        Assert.Contains("Correct the clock", await RefusalAsync(_target, future, Import with { DryRun = true }));
        Assert.Contains("but the limit is", await RefusalAsync(_target, high, Restore));
        Assert.Contains("Use restore", await RefusalAsync(_target, high, Import));
        Assert.Equal(1, _target.Configuration.Epoch);
        await ImportAsync(_target, future, Restore with { IgnoreFileTime = true });
        Assert.True(await TokenAsync(_target) > 1_000_000_000_000);
    }

    [Fact]
    public async Task A_fence_waits_for_the_holder_that_it_would_refuse_and_admits_the_next_one()
    {
        await _source.WithToken(new("job", 500_000_000_000_000)).PutAsync(new("a"), "1"u8.ToArray());
        var (file, holder) = (await ExportAsync(_source), Guid.NewGuid());
        await _target.ExecuteAsync(Job, LockQueue.Join(new(holder, "s", "o", 1), waits: false));

        Assert.Equal("1 Conflict", await ImportAsync(_target, file, Import));
        Assert.Equal("1 Conflict", await ImportAsync(_target, file, Import));
        await _target.ExecuteAsync(Job, LockQueue.Leave([holder]));
        Assert.Equal("1 Created", await ImportAsync(_target, file, Import));

        var next = _target.WithToken(new("job", await TokenAsync(_target)));
        Assert.IsType<Outcome.Applied>(await next.PutAsync(new("a"), "2"u8.ToArray()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_removed_fence_is_reported_and_returns_only_with_overwrite(bool isSameCluster)
    {
        var (token, cluster) = (new FencingToken("job", 5), isSameCluster ? _source : _target);
        await _source.WithToken(token).PutAsync(new("a"), "1"u8.ToArray());
        var file = await ExportAsync(_source);
        await ImportAsync(cluster, file, Import);
        await cluster.WithToken(token).ExecuteAsync(new("a"), new Change.Unfence());

        Assert.Equal("1 Conflict", await ImportAsync(cluster, file, Import));
        Assert.Null((await ReadAsync(cluster, "a")).Fence);
        Assert.Equal("1 Fenced", await ImportAsync(cluster, file, Import with { Overwrite = true }));
        Assert.Equal(token, (await ReadAsync(cluster, "a")).Fence);
    }

    private static async Task<Outcome.Applied> ReadAsync(RegisterClient cluster, string key) =>
        Assert.IsType<Outcome.Applied>(await cluster.GetAsync(new(key)));

    /// <summary>Acquires a lock, and releases it.</summary>
    private static async Task<long> TokenAsync(RegisterClient cluster)
    {
        var entry = new LockEntry(Guid.NewGuid(), "session", "owner", HoldersMax: 1);
        var held = Assert.IsType<Outcome.Applied>(await cluster.ExecuteAsync(Job, LockQueue.Join(entry, waits: false)));
        Assert.IsType<Outcome.Applied>(await cluster.ExecuteAsync(Job, LockQueue.Leave([entry.Id])));
        return LockQueue.Read(held.Current).Single().GrantedAt!.Value;
    }
}
