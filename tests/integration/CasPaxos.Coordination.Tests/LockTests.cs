using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Coordination.Tests;

/// <summary>The known ways in which distributed locks fail (rules 27 and 28).</summary>
public sealed class LockTests : MemoryCluster
{
    [Fact]
    public async Task A_holder_that_is_suspended_past_its_lease_still_believes_but_cannot_write()
    {
        var (suspended, other) = (Start(), Start());
        var old = await suspended.Locks.AcquireAsync("lock");
        Assert.Null(await other.Locks.TryAcquireAsync("lock"));
        other.Skip(1.05);
        Assert.Null(await other.Locks.TryAcquireAsync("lock"));

        other.Skip(0.06);
        var next = await other.Locks.TryAcquireAsync("lock");
        await Registers.WithToken(next!.Token).Register<int>(Key).ReadFencedAsync();

        Assert.True(old.IsHeld);
        Assert.IsType<Outcome.Refused>(await Registers.WithToken(old.Token).PutAsync(Key, Bytes(1)));
        Assert.False(await old.ReleaseAsync());
        Assert.True(await next.ReleaseAsync());
    }

    [Fact]
    public async Task A_holder_gives_up_before_its_duration_is_over_and_then_gets_a_new_session()
    {
        var paused = Start();
        var handle = await paused.Locks.AcquireAsync("lock");

        paused.Skip(0.91);

        Assert.False(handle.IsHeld);
        Assert.True(handle.Lost.WaitHandle.WaitOne(Patience));
        Assert.False(await handle.ReleaseAsync());
        Assert.True((await paused.Locks.AcquireAsync("lock")).IsHeld);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task One_heartbeat_renews_ten_thousand_locks()
    {
        var (owner, other) = (Start(), Start());
        var handles = await ManyAsync(10_000, i => owner.Locks.AcquireAsync($"{i}"));
        Assert.Null(await other.Locks.TryAcquireAsync("0"));
        owner.Writes.Clear();

        owner.Skip(0.6);
        await owner.BeatAsync();
        owner.Skip(0.6);
        other.Skip(1.2);

        Assert.Single(owner.Writes, key => key.StartsWith(CoordinationKeys.Sessions, StringComparison.Ordinal));
        Assert.Equal(5, owner.Writes.Count); // The other four have caused the heartbeat.
        Assert.All(handles, handle => Assert.True(handle.IsHeld));
        Assert.Null(await other.Locks.TryAcquireAsync("0"));
    }

    [Fact]
    public async Task Waiters_are_served_in_order_and_a_hand_over_makes_only_the_next_one_write()
    {
        var processes = Enumerable.Range(0, 8).Select(_ => Start()).ToList();
        var turns = new List<Task<LockHandle>>();
        foreach (var process in processes)
        {
            turns.Add(process.Locks.AcquireAsync("lock"));
            await QueuedAsync(process, turns.Count);
        }

        foreach (var (i, turn) in turns.Index())
        {
            await using var handle = await turn.WaitAsync(Patience);
            Assert.DoesNotContain(turns.Skip(i + 1), later => later.IsCompleted);
            Assert.All(processes.Skip(i + 1), later => Assert.Equal(2, later.Writes.Count)); // Session and entry.
        }
    }

    [Fact]
    public async Task A_second_release_does_not_free_the_next_holder_and_a_free_lock_leaves_no_row()
    {
        var locks = Start().Locks;
        var first = await locks.AcquireAsync("lock");
        await first.DisposeAsync();
        await Eventually.HoldsAsync(
            async () => await Registers.EraseAsync(CoordinationKeys.OfLock("lock")) == Erasing.ErasureResult.Erased);
        var second = await locks.AcquireAsync("lock");

        await first.DisposeAsync();

        Assert.Null(await locks.TryAcquireAsync("lock"));
        Assert.True(second.Token.Number > first.Token.Number);
        Assert.False(first.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task An_entry_that_arrives_after_its_caller_has_given_up_does_not_block_the_lock()
    {
        var (process, late) = (Start(), default(Func<Task<Outcome>>));
        process.Network = send =>
        {
            (late, process.Network) = (send, null);
            return Task.FromResult<Outcome>(new Outcome.Unknown(default, default, "lost"));
        };
        await Assert.ThrowsAsync<RegisterOutcomeUnknownException>(() => process.Locks.TryAcquireAsync("lock"));

        Assert.IsType<Outcome.Applied>(await late!());

        Assert.NotNull(await Start().Locks.TryAcquireAsync("lock", Patience));
    }

    [Fact]
    public async Task A_release_without_a_quorum_is_finished_by_the_next_heartbeat()
    {
        var process = Start();
        var handle = await process.Locks.AcquireAsync("lock");
        process.Network = _ => Task.FromResult<Outcome>(new Outcome.Unavailable("down"));

        await handle.DisposeAsync();

        Assert.NotNull(await Start().Locks.TryAcquireAsync("lock", Patience));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_operator_frees_one_lock_or_all_of_a_session_and_the_holder_learns_of_it(bool all)
    {
        var (holder, admin) = (Start(), Start().Locks);
        var (taken, other) = (await holder.Locks.AcquireAsync("lock"), await holder.Locks.AcquireAsync("other"));

        var session = await admin.ListSessionsAsync().SingleAsync();
        await (all ? admin.EndSessionAsync(session.Id) : (Task)admin.ForceReleaseAsync("lock"));
        await holder.BeatAsync();

        Assert.True(taken.Lost.WaitHandle.WaitOne(Patience));
        Assert.Equal(!all, other.IsHeld);
        Assert.NotNull(await admin.TryAcquireAsync("lock"));
    }

    [Fact]
    public async Task A_session_without_locks_ends_and_so_does_one_that_is_disposed()
    {
        await using var idle = new Coordinator(Registers, new() { SessionDuration = TimeSpan.FromSeconds(1) });
        await (await idle.AcquireAsync("a")).DisposeAsync();
        var disposed = Start().Locks;
        var handle = await disposed.AcquireAsync("lock");

        await disposed.DisposeAsync();

        Assert.False(handle.IsHeld);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => disposed.AcquireAsync("lock"));
        await Eventually.HoldsAsync(async () => !await idle.ListSessionsAsync().AnyAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Invalid_input_sends_nothing_and_a_full_or_foreign_register_is_an_error()
    {
        var process = Start();
        var locks = process.Locks;
        await Assert.ThrowsAnyAsync<ArgumentException>(() => locks.AcquireAsync(new string('x', 513)));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => locks.AcquireAsync("a", new() { HoldersMax = 0 }));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => locks.TryAcquireAsync("a", TimeSpan.FromSeconds(-1)));
        Assert.Throws<ArgumentException>(() => new Coordinator(process, new() { SessionDuration = TimeSpan.Zero }));
        Assert.Empty(process.Writes);

        var all = await ManyAsync(1024, _ => locks.AcquireAsync("a", LockOptions.Shared));
        await Registers.PutAsync(CoordinationKeys.OfLock("b"), Bytes("{\"format\":2,\"entries\":[]}"));

        Assert.Throws<InvalidOperationException>(() => all[0].Token);
        await Assert.ThrowsAsync<LockQueueFullException>(() => locks.AcquireAsync("a"));
        await Assert.ThrowsAsync<FormatException>(() => locks.AcquireAsync("b"));
    }

    [Fact]
    public async Task Observers_see_each_leader_once_with_its_term()
    {
        var process = Start();
        await using var seen = process.Locks.ObserveLeaderAsync("lock").GetAsyncEnumerator();
        Assert.True(await seen.MoveNextAsync() && seen.Current is null);
        var ada = await Start().Locks.CampaignAsync("lock", "ada");
        Assert.True(await seen.MoveNextAsync() && seen.Current!.Term == ada.Token.Number);
        var (bob, next) = (Start().Locks.CampaignAsync("lock", "bob"), seen.MoveNextAsync().AsTask());
        await QueuedAsync(process, 2);

        await ada.DisposeAsync();

        Assert.True(await next);
        Assert.Equal(("bob", (await bob).Token.Number), (seen.Current!.Value, seen.Current.Term));
    }

    [Fact]
    public async Task A_barrier_opens_with_its_lock_and_a_countdown_counts_each_participant_once()
    {
        var process = Start();
        var locks = process.Locks;
        await Task.WhenAll(locks.CountDownAsync("count", "a\nb"), locks.CountDownAsync("count", "a\nb"));
        var closed = await locks.AcquireAsync("lock");
        Task[] waits = [locks.WaitForCountdownAsync("count", 2), Start().Locks.PassBarrierAsync("lock")];
        await Task.WhenAll(QueuedAsync(process, 2), locks.WaitForCountdownAsync("count", 1));
        Assert.DoesNotContain(waits, wait => wait.IsCompleted);

        await Task.WhenAll(closed.ReleaseAsync(), locks.CountDownAsync("count", "b"));

        await Task.WhenAll(waits).WaitAsync(Patience);
    }

    [Fact]
    public async Task Nobody_begins_before_all_have_arrived_and_nobody_leaves_before_all_have_finished()
    {
        var (arrived, finished) = (0, 0);

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async i =>
        {
            var locks = Start().Locks;
            await Task.Delay(50 * i);
            Interlocked.Increment(ref arrived);
            await locks.RunTogetherAsync("lock", 4, async stop =>
            {
                Assert.Equal(4, arrived);
                await Task.Delay(50 * i, stop);
                Interlocked.Increment(ref finished);
            });
            Assert.Equal(4, finished);
        })).WaitAsync(Patience);

        Assert.Empty((await Registers.ListAsync(CoordinationKeys.Countdowns)).Registers);
    }
}
