using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Coordination.Tests;

/// <summary>Heavy use of some locks does not cost a process its session, and with it the other locks.</summary>
public sealed class ManyLocksTests : MemoryCluster
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Thousands_of_cancelled_joins_leave_the_session_and_its_record_alone()
    {
        var process = Start();
        var kept = await process.Locks.AcquireAsync("kept");
        using var stop = new CancellationTokenSource();
        process.CutOff();
        var calls = ManyAsync(5000, async i =>
            await Record.ExceptionAsync(() => process.Locks.AcquireAsync($"{i}", options: null, stop.Token)));
        await Eventually.HoldsAsync(() => Task.FromResult(process.Writes.Count >= 100));

        await stop.CancelAsync();
        await calls.WaitAsync(Patience);

        Assert.InRange(process.Writes.Count, 100, 200); // A heartbeat would wait behind no more than these.
        process.Reconnect();
        await process.BeatAsync();
        Assert.True(kept.IsHeld);
        Assert.Single(await process.Locks.ListSessionsAsync().ToListAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Thousands_of_failed_releases_leave_the_session_alive_and_are_all_finished()
    {
        var (process, other) = (Start(), Start());
        var kept = await process.Locks.AcquireAsync("kept");
        var handles = await ManyAsync(5000, i => process.Locks.AcquireAsync($"{i}"));
        process.Network = _ => Task.FromResult<Outcome>(new Outcome.Unavailable("down"));

        await ManyAsync(5000, i => handles[i].ReleaseAsync());
        process.Network = null;

        Assert.DoesNotContain(null, await ManyAsync(5000, i => other.Locks.TryAcquireAsync($"{i}", Patience)));
        Assert.True(kept.IsHeld);
        Assert.Null(await other.Locks.TryAcquireAsync("kept"));
    }

    [Fact]
    public async Task Waiters_for_many_locks_of_one_holder_share_the_reads_of_its_session()
    {
        var (holder, waiter) = (Start(), Start());
        await ManyAsync(200, i => holder.Locks.AcquireAsync($"{i}"));
        var entries = await ManyAsync(200, i => holder.Locks.ReadLockAsync($"{i}"));

        await ManyAsync(
            200, i => waiter.Locks.Observer.EvictAsync(CoordinationKeys.OfLock($"{i}"), entries[i], default, Patience));

        Assert.InRange(waiter.Reads.Count, 1, 10);
    }

    [Fact]
    public async Task In_an_outage_tries_do_not_wait_for_the_timeouts_of_all_earlier_ones()
    {
        var process = Start();
        await process.Locks.AcquireAsync("kept");
        var timeout = new TaskCompletionSource<Outcome>();
        process.Network = _ => timeout.Task;
        var calls = ManyAsync(1000, i => Record.ExceptionAsync(() => process.Locks.TryAcquireAsync($"{i}")).AsTask());
        await Eventually.HoldsAsync(() => Task.FromResult(process.Writes.Count >= 130));
        await Task.Delay(200); // The others reach the queue.

        timeout.SetResult(new Outcome.Unavailable("down"));

        Assert.All(await calls, failure => Assert.IsType<CasPaxos.Registers.RegisterUnavailableException>(failure));
        Assert.InRange(process.Writes.Count, 130, 900);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_lock_outlasts_a_thread_pool_that_is_blocked_by_400_tasks()
    {
        var start = new ProcessStartInfo("dotnet", [typeof(BlockedPool).Assembly.Location, BlockedPool.Command])
        {
            RedirectStandardOutput = true,
            Environment = { ["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "0" }, // Test projects fix the minimum.
        };
        using var child = Process.Start(start)!;

        Assert.Equal("held, minimum restored", (await child.StandardOutput.ReadToEndAsync()).Trim());
    }
}
