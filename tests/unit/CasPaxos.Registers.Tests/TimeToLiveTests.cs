using CasPaxos.Changes;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>Registers with a time to live (rules E7 to E9). The tests advance the clock in place of silos.</summary>
public sealed class TimeToLiveTests
{
    private static readonly RegisterKey Key = new("names/ada");
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly FencingToken Token = new("lock", 7);
    private static readonly ImportOptions Import = new("a test", LeftOut: []);

    private readonly ManualClock _time = new(DateTimeOffset.UtcNow);
    private readonly RegisterClient _cluster;

    public TimeToLiveTests() => _cluster = NewCluster();

    private Register<string> Name => _cluster.Register<string>(Key);

    [Fact]
    public async Task A_name_is_reserved_for_its_time_although_it_is_read_and_is_then_free()
    {
        await Name.WithTimeToLive(Minute).TryCreateAsync("first");

        await AdvanceAsync(_cluster, seconds: 60);
        var (read, early) = (await Name.WithTimeToLive(Minute).ReadAsync(), await Name.TryCreateAsync("early"));
        await AdvanceAsync(_cluster, seconds: 7);
        var late = await Name.TryCreateAsync("second");

        Assert.Equal(("first", false, true), (read.Value, early.Applied, late.Applied));
        Assert.NotEqual(read.ETag.CreationId, late.Current.ETag.CreationId);
        Assert.Null(await LeftAsync(_cluster));
    }

    [Fact]
    public async Task An_increment_and_a_retry_keep_the_deadline_and_an_expired_register_keeps_fence_and_ids()
    {
        var writer = _cluster.WithToken(Token).WithTimeToLive(Minute);
        var first = RegisterClient.NewOperation(new Change.Increment(1));
        await writer.ExecuteAsync(Key, first, timeout: null);

        await AdvanceAsync(_cluster, seconds: 41);
        await writer.IncrementAsync(Key);
        await _cluster.WithToken(Token).IncrementAsync(Key);
        await writer.ExecuteAsync(Key, first.Retry(Position.Start), timeout: null);
        var left = await LeftAsync(_cluster);
        await AdvanceAsync(_cluster, seconds: 26);
        var gone = Assert.IsType<Outcome.Applied>(await _cluster.GetAsync(Key));
        var repeated = await writer.ExecuteAsync(Key, first.Retry(Position.Start), timeout: null);

        Assert.Equal(20, left);
        Assert.Equal((false, Token), (gone.Current.Exists, gone.Fence));
        Assert.True(repeated is Outcome.Applied { Recovered: true, Current.Exists: false });
        Assert.Equal("", await Imports.ListAsync(_cluster));
    }

    [Fact]
    public async Task A_write_begins_the_time_anew_and_one_without_a_time_makes_the_register_permanent()
    {
        await Name.WithTimeToLive(Minute).WriteAsync("a");
        await AdvanceAsync(_cluster, seconds: 50);

        await Name.WithTimeToLive(Minute).WriteAsync("b");
        var renewed = await LeftAsync(_cluster);
        await Name.WriteAsync("c");
        await AdvanceAsync(_cluster, seconds: 1000);

        Assert.Equal((60, "c"), (renewed, (await Name.ReadAsync()).Value));
    }

    [Fact]
    public async Task A_time_of_day_that_jumps_neither_ends_nor_extends_a_time_to_live()
    {
        await Name.WithTimeToLive(Minute).WriteAsync("before");
        var after = _cluster.Register<string>(new("names/bob"));

        _time.AdjustTime(_time.GetUtcNow().AddDays(1));
        await after.WithTimeToLive(Minute).WriteAsync("after");
        var kept = await Name.ReadAsync();
        await AdvanceAsync(_cluster, seconds: 67);

        Assert.Equal((true, false), (kept.Exists, (await after.ReadAsync()).Exists));
    }

    [Fact]
    public async Task A_refused_caller_cannot_give_a_register_a_deadline_by_its_operation_id()
    {
        var put = Assert.IsType<Outcome.Applied>(await _cluster.WithToken(Token).PutAsync(Key, new byte[1]));
        var id = LifetimeEntry.AddTo(RegisterRecord.None with { Lifetime = new(1, 0, Seconds: 1) })[0].Id;

        await _cluster.ExecuteAsync(Key, new(id, new Change.Increment(1), put.Position), timeout: null);

        var listed = await _cluster.ListAsync(new ListQuery(Key.Text) { WithValues = true });
        Assert.Null(Assert.Single(listed.Registers).Lifetime);
    }

    [Fact]
    public async Task A_retry_of_a_write_that_was_not_applied_has_its_time_to_live()
    {
        var operation = RegisterClient.NewOperation(new Change.Put(new byte[1])) with { TimeToLive = Minute };
        var lost = await _cluster.Lifetimes.AddTimeAsync(
            Key, operation, new Outcome.Unknown(operation.Id, Position.Start, "No quorum."), default);

        await _cluster.RetryAsync(Key, operation.Change, (Outcome.Unknown)lost);

        Assert.Equal(60, await LeftAsync(_cluster));
    }

    [Fact]
    public async Task An_old_reading_of_the_clock_deletes_nothing()
    {
        await Name.WithTimeToLive(Minute).WriteAsync("a");
        await AdvanceAsync(_cluster, seconds: 100);

        _time.AdjustTime(_time.GetUtcNow().AddSeconds(6));

        Assert.True((await Name.ReadAsync()).Exists);
    }

    [Theory]
    [InlineData("states/shop/cart/1/state", 60, "form of a grain's state")]
    [InlineData("grains/shop/cart/1/state", 60, "'grains/' are reserved")]
    [InlineData("coordination/locks/report", 60, "'coordination/locks/' are reserved")]
    [InlineData("coordination/sessions/1", 60, "'coordination/sessions/' are reserved")]
    [InlineData("names/ada", 0, "above 0")]
    [InlineData("names/ada", 864_000_001, "10,000 days")]
    public async Task A_reserved_key_and_a_time_out_of_range_are_refused(string key, int seconds, string reason)
    {
        var writer = _cluster.WithTimeToLive(TimeSpan.FromSeconds(seconds));

        var refusal = await Assert.ThrowsAsync<ArgumentException>(
            () => writer.PutAsync(new(key), new byte[] { 1, 0 }));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        Assert.Equal("", await Imports.ListAsync(_cluster));
        Assert.Null(await _cluster.Lifetimes.ReadAsync(default));
    }

    [Fact]
    public async Task Only_the_first_segments_of_expiring_keys_are_scanned_unless_a_key_has_none()
    {
        var writer = _cluster.WithTimeToLive(Minute);
        foreach (var key in (string[])["rate/ada/1", "rate/bob/1", "hold:7"])
        {
            await writer.IncrementAsync(new(key));
        }

        var some = _cluster.Lifetimes.Last!.Prefixes;
        await writer.IncrementAsync(new("plain"));

        Assert.Equal(["rate/", "hold:"], some);
        Assert.Equal([""], _cluster.Lifetimes.Last.Prefixes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Another_cluster_gives_a_register_the_time_that_it_had_left_in_the_file(bool isRestore)
    {
        await Name.WithTimeToLive(Minute).WriteAsync("a");
        await AdvanceAsync(_cluster, seconds: 21);
        var (file, target) = (await Imports.ExportAsync(_cluster), NewCluster());
        await AdvanceAsync(target, seconds: 1_000_000);

        await Imports.ImportAsync(target, file, Import with { IsRestore = isRestore, AcceptLoss = true });
        var (left, again) = (await LeftAsync(target), await Imports.ImportAsync(target, file, Import));
        await AdvanceAsync(target, seconds: 47);

        Assert.Equal((40, "1 Unchanged"), (left, again));
        Assert.False((await target.Register<string>(Key).ReadAsync()).Exists);
    }

    [Fact]
    public async Task An_import_that_overwrites_restores_a_deadline_or_its_absence_although_the_value_is_the_same()
    {
        await Name.WriteAsync("a");
        var permanent = await Imports.ExportAsync(_cluster);
        await Name.WithTimeToLive(Minute).WriteAsync("a");
        var expiring = await Imports.ExportAsync(_cluster);

        await Imports.ImportAsync(_cluster, permanent, Import with { Overwrite = true });
        var none = await LeftAsync(_cluster);
        await Imports.ImportAsync(_cluster, expiring, Import with { Overwrite = true });

        Assert.Null(none);
        Assert.Equal(60, await LeftAsync(_cluster));
    }

    private static Task<LifetimeRecord?> AdvanceAsync(RegisterClient cluster, long seconds) =>
        cluster.Lifetimes.UpdateAsync(
            record => record with { Clock = record.Clock with { Now = record.Clock.Now + (1000 * seconds) } }, default);

    private static async Task<int?> LeftAsync(RegisterClient cluster)
    {
        var read = Assert.IsType<Outcome.Applied>(await cluster.GetAsync(Key));
        Assert.True(read.Current.Exists);
        return (int?)read.TimeToLive?.TotalSeconds;
    }

    /// <summary>Its time stands still. With one replica, no operation waits for a timer.</summary>
    private RegisterClient NewCluster()
    {
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        return new(configuration, [new MemoryAcceptor(configuration.Incarnations[0], configuration)], time: _time);
    }
}
