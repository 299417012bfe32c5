using CasPaxos.Testing;

namespace CasPaxos.Coordination.Tests;

/// <summary>The cost of a hand-over does not depend on the number of waiters. Costs are counts of operations.</summary>
public sealed class ManyWaitersTests : MemoryCluster
{
    private static readonly LockOptions Exclusive = new();

    [Fact]
    public async Task The_waiters_of_a_process_share_one_entry_and_get_rising_tokens_in_their_order()
    {
        var process = Start();
        var first = await process.Locks.AcquireAsync("lock");
        var served = new List<(int Caller, long Token)>();
        var all = ManyAsync(1500, async i =>
        {
            await using var handle = await process.Locks.AcquireAsync("lock");
            served.Add((i, handle.Token.Number));
            return i;
        });
        await QueuedAsync(process, 2);
        Assert.Equal(3, process.Writes.Count); // The session and two entries.

        await first.DisposeAsync();
        await all.WaitAsync(Patience);

        Assert.Equal(Enumerable.Range(0, 1500), served.Select(one => one.Caller));
        Assert.All(served.Zip(served.Skip(1)), pair => Assert.True(pair.First.Token < pair.Second.Token));
        Assert.InRange(process.Writes.Count, 1500, 1500 * 3 / 2); // A slow holder costs three writes, and not one.
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(1, 1)]
    [InlineData(3, 3)]
    [InlineData(1, 1024)]
    public async Task Among_processes_the_register_stays_small_and_limits_hold(int some, int others)
    {
        var processes = Enumerable.Range(0, 5).Select(_ => Start()).ToList();
        var (inside, longest) = (new List<int>(), 0);

        await ManyAsync(300, async i =>
        {
            var (locks, most) = (processes[i % 5].Locks, i % 3 == 0 ? some : others);
            await using var handle = await locks.AcquireAsync("lock", new() { HoldersMax = most });
            lock (inside)
            {
                inside.Add(most);
                Assert.InRange(inside.Count, 1, inside.Min());
            }

            var waiting = (await locks.ReadLockAsync("lock")).Count(entry => entry.GrantedAt is null);
            lock (inside)
            {
                longest = Math.Max(longest, waiting);
                return inside.Remove(most);
            }
        }).WaitAsync(Patience);

        Assert.InRange(longest, 1, 5 * 3);
        Assert.InRange(processes.Sum(process => process.Writes.Count), 300, 300 * 5);
    }

    [Fact]
    public async Task A_process_with_many_waiters_lets_another_one_take_its_turn()
    {
        var (crowded, other, served) = (Start(), Start(), 0);
        var first = await crowded.Locks.AcquireAsync("lock");
        var all = ManyAsync(100, async _ =>
        {
            await using var handle = await crowded.Locks.AcquireAsync("lock");
            return ++served;
        });
        await QueuedAsync(other, 2);
        var single = other.Locks.AcquireAsync("lock");
        await QueuedAsync(other, 3);

        await first.DisposeAsync();

        await using (await single.WaitAsync(Patience))
        {
            Assert.Equal(1, served);
        }

        await all.WaitAsync(Patience);
    }

    [Fact]
    public async Task Readers_behind_a_writer_all_hold_at_once_and_pass_no_later_writer()
    {
        var process = Start();
        var writer = await process.Locks.AcquireAsync("lock");
        var readers = ManyAsync(100, _ => process.Locks.AcquireAsync("lock", LockOptions.Shared));
        var (second, last) =
            (process.Locks.AcquireAsync("lock"), process.Locks.AcquireAsync("lock", LockOptions.Shared));

        await writer.DisposeAsync();

        var held = await readers.WaitAsync(Patience);
        await QueuedAsync(process, 101);
        await ManyAsync(100, i => held[i].ReleaseAsync());
        await using (await second.WaitAsync(Patience))
        {
            Assert.False(last.IsCompleted);
        }

        await last.WaitAsync(Patience);
    }

    [Fact]
    public async Task Thousands_that_give_up_cost_nothing_and_delay_no_other()
    {
        var (holder, process) = (Start(), Start());
        var held = await holder.Locks.AcquireAsync("lock");
        var first = process.Locks.AcquireAsync("lock");
        await QueuedAsync(holder, 2);
        await Eventually.HoldsAsync(() => Task.FromResult(!process.Reads.IsEmpty)); // It knows that it waits.
        using var stop = new CancellationTokenSource();
        var cancelled = ManyAsync(3000, async _ =>
            await Record.ExceptionAsync(() => process.Locks.AcquireAsync("lock", Exclusive, stop.Token)));
        var expired = ManyAsync(3000, i => process.Locks.TryAcquireAsync("lock", TimeSpan.FromTicks(1 + (100 * i))));
        var last = process.Locks.AcquireAsync("lock");

        await stop.CancelAsync();

        Assert.All(await cancelled, failure => Assert.IsAssignableFrom<OperationCanceledException>(failure));
        Assert.All(await expired, Assert.Null);
        Assert.Equal(2, process.Writes.Count); // The session and one entry.
        await held.DisposeAsync();
        await (await first.WaitAsync(Patience)).DisposeAsync();
        await last.WaitAsync(Patience);
    }

    [Fact]
    public async Task Waiters_for_a_lease_share_one_entry_and_one_session()
    {
        var (process, terms) = (Start(), Sessions.SessionRecord.Of("a", TestProcess.Duration));
        var (held, leases) = (await Start().Locks.AcquireAsync("lock"), process.Locks.Leases);
        var all = ManyAsync(50, async _ =>
        {
            var lease = await leases.TryAcquireAsync("lock", terms, Exclusive, Patience, default);
            return await leases.ReleaseAsync("lock", lease!.Value.Id, default);
        });
        await QueuedAsync(process, 2);
        Assert.Equal(2, process.Writes.Count);

        await held.DisposeAsync();

        Assert.All(await all.WaitAsync(Patience), Assert.True);
    }

    [Fact]
    public async Task A_process_without_notices_does_not_wait_a_whole_interval_for_a_hand_over()
    {
        var options = new CoordinationOptions { WatchInterval = TimeSpan.FromDays(1) };
        await using var waiter = new Coordinator(Connect(Acceptors), options);
        var holder = Start();
        var held = await holder.Locks.AcquireAsync("lock");
        var waiting = waiter.AcquireAsync("lock");
        await Eventually.HoldsAsync(() => Task.FromResult(waiter.Hub.Reads >= 3));

        await held.DisposeAsync();

        await waiting.WaitAsync(Patience);
    }

    [Fact]
    public async Task A_release_of_unknown_outcome_that_carries_the_next_entry_blocks_nobody()
    {
        var process = Start();
        var turns = await process.Locks.AcquireAsync("lock");
        var (lost, tokens) = (0, new HashSet<long>());
        process.Answer = (key, change, outcome) =>
            key.Text.EndsWith("/lock", StringComparison.Ordinal) && change is Changes.Change.CompareAndSwap
                && Interlocked.Increment(ref lost) % 2 == 1 ? new Outcome.Unknown(default, default, "lost") : outcome;
        var all = ManyAsync(20, async _ =>
        {
            await using var handle = await process.Locks.AcquireAsync("lock");
            return tokens.Add(handle.Token.Number);
        });

        await turns.DisposeAsync();

        Assert.All(await all.WaitAsync(Patience), Assert.True);
        Assert.NotEqual(0, lost);
    }
}
