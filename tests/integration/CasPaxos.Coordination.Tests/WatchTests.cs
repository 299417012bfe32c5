using CasPaxos.Acceptors;
using CasPaxos.Coordination.Watches;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Coordination.Tests;

/// <summary>Watches whose notices the test sends itself (rule 29). There are no periodic reads.</summary>
public sealed class WatchTests : MemoryCluster
{
    private static readonly CoordinationOptions Quiet = new() { WatchInterval = TimeSpan.FromDays(1) };

    [Fact]
    public async Task A_notice_that_comes_before_its_value_is_chosen_causes_reads_until_it_is()
    {
        await using var watching = new Coordinator(Connect(Acceptors), Quiet);
        var watcher = new Watcher(watching.WatchAsync(Key));
        Assert.Equal("key=absent", await watcher.NextAsync());
        var next = watcher.NextAsync();

        Notify(watching, version: 1, slots: 0);
        await Eventually.HoldsAsync(() => Task.FromResult(watching.Hub.Reads >= 4));
        Assert.False(next.IsCompleted);
        await Registers.PutAsync(Key, Bytes(1));

        Assert.Equal("key=1", await next);
    }

    [Fact]
    public async Task Ten_thousand_watchers_share_one_read()
    {
        await using var watching = new Coordinator(Connect(Acceptors), Quiet);
        var first = (Outcome.Applied)await Registers.PutAsync(Key, Bytes(1));
        var next = ManyAsync(10_000, _ => new Watcher(watching.WatchAsync(Key, first.ETag)).NextAsync());
        await Registers.PutAsync(Key, Bytes(2));
        var before = watching.Hub.Reads;

        Notify(watching, version: 2, 0, 1, 2);

        Assert.Equal(["key=2"], (await next).Distinct());
        Assert.InRange(watching.Hub.Reads - before, 0, 3); // The reads of the subscription may still be in flight.
    }

    [Fact]
    public async Task A_peek_at_acceptors_that_disagree_takes_no_ballot_and_a_watch_repairs_them_in_the_end()
    {
        var (dead, gone) = (new Registers.Slots.MissingAcceptor("dead"), new MemoryAcceptor());
        await Connect([Acceptors[0], gone, dead]).PutAsync(Key, Bytes(1));
        var reader = Connect([Acceptors[0], dead, Acceptors[2]]);

        Assert.IsType<Outcome.Unavailable>(await reader.Slots.PeekAsync(Key));

        Assert.Equal(0, Acceptors[2].Count);
        await using var watching = new Coordinator(reader, Quiet);
        Assert.Equal("key=1", await new Watcher(watching.WatchAsync(Key)).NextAsync());
    }

    [Fact]
    public async Task A_slow_watcher_gets_the_latest_state_and_an_erasure_is_no_event()
    {
        await using var watching = new Coordinator(Registers, Quiet);
        await Registers.PutAsync(Key, Bytes(1));
        var slow = new Watcher(watching.WatchAsync(Key));
        await slow.NextAsync();
        await Registers.PutAsync(Key, Bytes(2));
        await Registers.DeleteAsync(Key);
        Assert.Equal(("key=absent", 3), (await slow.NextAsync(), slow.Position.Version));
        await Registers.EraseAsync(Key);

        await using var other = new Coordinator(Registers, Quiet);
        var resumed = new Watcher(other.WatchAsync(Key, slow.Position)).NextAsync();
        await new Watcher(other.WatchAsync(Key)).NextAsync();
        await Registers.PutAsync(Key, Bytes(3));

        Assert.Equal("key=3", await resumed);
    }

    [Fact]
    public async Task Watches_are_limited_and_end_with_their_token_or_their_coordinator()
    {
        var watching = new Coordinator(Registers, new() { WatchesMax = 10 });
        using var stop = new CancellationTokenSource();
        var waits = Task.WhenAll(Enumerable.Range(0, 10).Select(_ => WaitAsync(stop.Token)));
        await Assert.ThrowsAsync<WatchLimitException>(() => WaitAsync(default));

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waits);
        var last = WaitAsync(default);
        await watching.DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => last);
        Task WaitAsync(CancellationToken end) => new Watcher(watching.WatchAsync(Key, Position.Start, end)).NextAsync();
    }

    [Fact]
    public async Task A_subscriber_that_falls_too_far_behind_learns_of_the_gap()
    {
        var (board, all) = (new NoticeBoard(TimeProvider.System), new NoticeFilter(new byte[1024], [""]));
        var first = await board.PollAsync(default, all, waits: false);
        var call = new AcceptorCall(
            Key, new AcceptorRequest.Accept(
                1, default, Records.RecordCodec.Encode(Records.RegisterRecord.None).Bytes, default));

        board.Post(
            [.. Enumerable.Repeat(call, 50_000)], [.. Enumerable.Repeat(new AcceptorReply.Accepted(default), 50_000)]);

        Assert.True(first.IsGap && (await board.PollAsync(first.Next, all, waits: false)).IsGap);
    }

    [Fact]
    public async Task A_new_epoch_gets_new_subscriptions_and_all_end_with_the_last_watch()
    {
        await using var watching = new Coordinator(Registers, Quiet);
        using var until = new CancellationTokenSource();
        var (configuration, open) = (Registers.Configuration, new int[3]);
        new Subscriptions(watching.Hub.Process, () => configuration, (of, _) => [(_, _, _, end) => HangAsync(of, end)])
            .Add(new("key", IsPrefix: false), watching.Hub, until.Token);
        await Eventually.HoldsAsync(() => Task.FromResult(open is [_, 3, 0]));

        configuration = Configuration.Majority(configuration.ClusterId, 2, [Guid.NewGuid()]);
        await Eventually.HoldsAsync(() => Task.FromResult(open is [_, 0, 1]));
        await until.CancelAsync();

        await Eventually.HoldsAsync(() => Task.FromResult(open is [_, 0, 0]));

        async Task<ItemPage<Notice>?> HangAsync(Configuration of, CancellationToken end)
        {
            Interlocked.Increment(ref open[of.Epoch]);
            await watching.Hub.Process.PauseAsync(TimeSpan.FromDays(1), end);
            Interlocked.Decrement(ref open[of.Epoch]);
            return null;
        }
    }

    [Fact]
    public void Only_prefixes_that_are_still_watched_count_towards_the_limit()
    {
        var hub = Start().Locks.Hub;
        var followers = Enumerable.Range(0, WatchHub.PrefixesMax).Select(i => hub.Follow($"{i}/")).ToList();
        Assert.Throws<WatchLimitException>(() => hub.Follow("new/"));

        followers[7].Dispose();

        Assert.NotNull(hub.Follow("new/"));
        Assert.Same(followers[0], hub.Follow("0/"));
        Assert.Throws<WatchLimitException>(() => hub.Follow("7/"));
    }

    private void Notify(Coordinator watching, long version, params int[] slots) => Array.ForEach(
        slots,
        slot => watching.Hub.TakeNotices(Registers.Configuration, slot, new([new(Key, version)], default, false)));
}
