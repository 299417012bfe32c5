using CasPaxos.Coordination.Sessions;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Coordination.Tests;

/// <summary>Calls and leases end on time. During an outage no request ends, so no call may wait for one.</summary>
public sealed class PunctualityTests : MemoryCluster
{
    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(200);

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Without_a_quorum_a_call_ends_with_its_wait_or_token_and_cleans_up_later(bool warm, bool cancels)
    {
        var process = Start();
        await using var other = warm ? await process.Locks.AcquireAsync("other") : null;
        using var stop = new CancellationTokenSource(cancels ? Brief : Timeout.InfiniteTimeSpan);
        process.CutOff();

        var failures = await ManyAsync(300, async i => await Record.ExceptionAsync(() => process.Locks
            .TryAcquireAsync(i < 3 ? "lock" : $"{i}", cancels ? Patience : Brief, null, stop.Token)
            .WaitAsync(Patience / 6)));

        Assert.All(failures, failure => Assert.IsAssignableFrom(
            cancels ? typeof(OperationCanceledException) : typeof(RegisterUnavailableException), failure));
        process.Reconnect();
        Assert.NotNull(await Start().Locks.TryAcquireAsync("lock", Patience));
        await Eventually.HoldsAsync(
            async () => await Registers.ListAllAsync(CoordinationKeys.Locks).CountAsync() == (warm ? 2 : 1));
    }

    [Fact]
    public async Task A_waiter_that_is_cancelled_during_an_outage_leaves_the_queue_afterwards()
    {
        var (holder, waiter) = (Start(), Start());
        await holder.Locks.AcquireAsync("lock");
        using var stop = new CancellationTokenSource();
        var waiting = waiter.Locks.AcquireAsync("lock", options: null, stop.Token);
        await QueuedAsync(holder, 2);
        waiter.CutOff();

        await stop.CancelAsync();

        var failure = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.WaitAsync(Patience / 6));
        Assert.Equal(stop.Token, failure.CancellationToken);
        waiter.Reconnect();
        await QueuedAsync(holder, 1);
    }

    [Fact]
    public async Task A_request_for_a_lease_ends_with_its_wait()
    {
        var process = Start();
        process.CutOff();

        await Assert.ThrowsAsync<RegisterUnavailableException>(() => process.Locks.Leases
            .TryAcquireAsync("lock", SessionRecord.Of("a", Patience), new(), Brief, default).WaitAsync(Patience / 6));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(50)]
    public async Task A_lease_ends_on_time_although_its_observers_restart(int renewedAtPercent)
    {
        var process = Start();
        var terms = SessionRecord.Of("a", TestProcess.Duration);
        var lease = (await process.Locks.Leases.TryAcquireAsync("lock", terms, new(), default, default))!.Value.Id;
        var (observer, percent) = (new Coordinator(process).Observer, 0);

        // Each observer lasts for 24 % of the lease, and looks every 2 %.
        for (; percent < 500 && (await observer.CheckSessionsAsync(default)).Count > 0; percent += 2)
        {
            Assert.True(percent != renewedAtPercent || await process.Locks.Leases.RenewAsync("lock", lease, default));
            observer = percent % 24 == 22 ? new Coordinator(process).Observer : observer;
            process.Skip(0.02);
        }

        Assert.InRange(percent - renewedAtPercent, 110, 140);
    }

    [Fact]
    public async Task A_waiter_for_a_long_lease_that_dies_blocks_the_lock_no_longer_than_any_dead_process()
    {
        var (holder, silo, next) = (Start(), Start(), Start());
        var held = await holder.Locks.AcquireAsync("lock");
        using var locks = new Coordinator(silo, new() { SessionDuration = TestProcess.Duration / 100 });
        _ = locks.Leases.TryAcquireAsync("lock", SessionRecord.Of("a", TestProcess.Duration), new(), Patience, default);
        await QueuedAsync(holder, 2);
        silo.CutOff();
        await held.DisposeAsync();

        Assert.Null(await next.Locks.TryAcquireAsync("lock"));
        next.Skip(0.012);

        Assert.NotNull(await next.Locks.TryAcquireAsync("lock"));
    }

    [Fact]
    public async Task A_lease_has_its_whole_duration_once_it_is_granted()
    {
        using var locks = new Coordinator(Registers, new() { SessionDuration = TimeSpan.FromHours(1) });

        await locks.Leases.TryAcquireAsync(
            "lock", SessionRecord.Of("a", TestProcess.Duration), new(), default, default);

        Assert.Equal(TestProcess.Duration, (await locks.ListSessionsAsync().SingleAsync()).Duration);
    }
}
