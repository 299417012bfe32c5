using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Clocks;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>Deleted registers are erased, and the cost of a sweep depends on the number of deleted registers.</summary>
public sealed class ErasingTests
{
    [Fact] // Rule 15
    public async Task Erasing_leaves_no_row_and_the_register_can_be_written_again_under_a_new_etag()
    {
        var cluster = new Cluster();
        var client = cluster.Client(Cluster.Patient);
        var key = new RegisterKey("a register");
        var before = Assert.IsType<Outcome.Applied>(await client.PutAsync(key, Bytes("one"))).ETag;
        await client.DeleteAsync(key);

        var counts = await client.EraseDeletedAsync("", TimeSpan.Zero);
        var left = cluster.Acceptors.Sum(acceptor => acceptor.Inner.Count);
        var again = Assert.IsType<Outcome.Applied>(await client.CreateAsync(key, Bytes("two"))).ETag;
        var stale = await client.CompareAndSwapAsync(key, before, Bytes("three"));

        Assert.Equal(new ErasureCounts(1, 0, 0), counts);
        Assert.Equal(0, left);
        Assert.NotEqual(before.CreationId, again.CreationId);
        Assert.Equal(before.Version + 2, again.Version); // The delete made a version; erasing forgets none (rule 19).
        Assert.IsType<Outcome.Refused>(stale);
    }

    [Fact] // Rule 15
    public async Task With_an_acceptor_down_deletes_are_acknowledged_and_erasing_waits()
    {
        var cluster = new Cluster();
        var client = cluster.Client(Cluster.Patient);
        var key = new RegisterKey("a register");
        await client.PutAsync(key, Bytes("one"));
        cluster.Acceptors[1].Down = true;

        var deleted = await client.DeleteAsync(key);
        var waiting = await client.EraseDeletedAsync("", TimeSpan.Zero);
        cluster.Acceptors[1].Down = false;
        await Task.Delay(400); // A client does not ask an acceptor for so long after a failure.
        var finished = await client.EraseDeletedAsync("", TimeSpan.Zero);

        Assert.IsType<Outcome.Applied>(deleted);
        Assert.Equal(new ErasureCounts(0, 0, 1), waiting);
        Assert.Equal(new ErasureCounts(1, 0, 0), finished);
        Assert.Equal(0, cluster.Acceptors.Sum(acceptor => acceptor.Inner.Count));
    }

    [Fact]
    public async Task A_young_tombstone_and_a_live_register_are_left_alone()
    {
        var cluster = new Cluster();
        var client = cluster.Client(Cluster.Patient);
        await client.PutAsync(new RegisterKey("live"), Bytes("one"));
        await client.PutAsync(new RegisterKey("dead"), Bytes("two"));
        await client.DeleteAsync(new RegisterKey("dead"));

        var counts = await client.EraseDeletedAsync("", RegisterClient.TombstoneAgeDefault);
        var live = await client.EraseAsync(new RegisterKey("live"));

        Assert.Equal(new ErasureCounts(0, 1, 0), counts);
        Assert.Equal(ErasureResult.Live, live);
        Assert.Equal("one", Text(await client.GetAsync(new RegisterKey("live"))));
    }

    // Only the clock of the erasing process counts. What it saw before a restart does not count.
    [Fact]
    public async Task A_tombstone_is_as_old_as_the_time_for_which_the_sweeper_has_seen_it()
    {
        var time = new ManualClock();
        var cluster = new Cluster();
        var (client, later) = (cluster.Client(time: time), cluster.Client(time: time));
        var hour = TimeSpan.FromHours(1);
        await client.PutAsync(new RegisterKey("dead"), Bytes("one"));
        await client.DeleteAsync(new RegisterKey("dead"));
        await cluster.CalledAsync(3 * 3);

        time.Advance(2 * hour);
        var first = await client.EraseDeletedAsync("", hour);
        time.Advance(hour / 2);
        var early = await client.EraseDeletedAsync("", hour);
        time.Advance(hour / 2);
        var restarted = await later.EraseDeletedAsync("", hour);
        var due = await client.EraseDeletedAsync("", hour);

        Assert.Equal(new ErasureCounts(0, 1, 0), first);
        Assert.Equal(new ErasureCounts(0, 1, 0), early);
        Assert.Equal(new ErasureCounts(0, 1, 0), restarted);
        Assert.Equal(new ErasureCounts(1, 0, 0), due);
    }

    // Rule 19: the answer to a change is lost. Then the register is deleted, erased at once, and created again.
    [Fact]
    public async Task A_late_retry_of_an_erased_register_is_not_applied_again_and_no_etag_repeats()
    {
        var cluster = new Cluster();
        var client = cluster.Client(Cluster.Patient);
        var key = new RegisterKey("a register");
        var append = new Change.Append(Bytes("x"));
        var first = new Operation(new OperationId(Guid.NewGuid()), append, FirstPosition: ETag.Absent);
        var applied = Assert.IsType<Outcome.Applied>(await client.ExecuteAsync(key, first, timeout: null));
        await client.DeleteAsync(key);
        Assert.Equal(ErasureResult.Erased, await client.EraseAsync(key));
        var lost = new Outcome.Unknown(first.Id, ETag.Absent, "The answer was lost.");

        var early = await cluster.Client().RetryAsync(key, append, lost);
        var created = Assert.IsType<Outcome.Applied>(await client.CreateAsync(key, Bytes("new")));
        var late = await cluster.Client().RetryAsync(key, append, lost);

        Assert.IsType<Outcome.Unknown>(early);
        Assert.IsType<Outcome.Unknown>(late);
        Assert.Equal("new", Text(await client.GetAsync(key)));
        Assert.True(created.ETag.Version > applied.ETag.Version);
    }

    [Fact]
    public async Task Young_tombstones_cost_a_sweep_nothing()
    {
        var cluster = new Cluster();
        var client = await DeletedAsync(cluster, 500);

        var counts = await client.EraseDeletedAsync("", RegisterClient.TombstoneAgeDefault);

        Assert.Equal(new ErasureCounts(0, 500, 0), counts);
        Assert.Equal(0, cluster.Acceptors.Sum(acceptor => acceptor.Calls));
    }

    [Fact]
    public async Task Old_tombstones_are_erased_in_batches()
    {
        var cluster = new Cluster();
        var client = await DeletedAsync(cluster, 500);
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.BatchDelay = TimeSpan.FromMilliseconds(10));

        var counts = await client.EraseDeletedAsync("", TimeSpan.Zero);

        Assert.Equal(500, counts.Erased);
        Assert.Equal(0, cluster.Acceptors.Sum(acceptor => acceptor.Inner.Count));
        Assert.All(cluster.Acceptors, acceptor => Assert.InRange(acceptor.Batches, 1, 60)); // One by one: 1,500.
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task While_a_slot_is_down_erasing_pauses_and_asks_nobody(bool listsNevertheless)
    {
        var cluster = new Cluster();
        var client = await DeletedAsync(cluster, 2_500);
        cluster.Acceptors[1].Down = !listsNevertheless;
        cluster.Acceptors[1].RefusesWrites = listsNevertheless;

        var counts = await client.EraseDeletedAsync("", TimeSpan.Zero);

        Assert.Equal(2_500, counts.Incomplete);

        // A slot that lists gets one batch, whose erasures retry for as long as the machine takes to notice the fault.
        // If it cannot list, one register finds out whether it is down.
        Assert.InRange(cluster.Acceptors[0].Calls, 0, listsNevertheless ? 2_500 / 2 : 3);
    }

    [Fact]
    public async Task A_creation_that_reached_one_slot_only_is_finished_when_a_second_sweep_sees_it_again()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        await cluster.ClientWithout(0).PutAsync(new RegisterKey("a"), Bytes("1"));

        var first = await client.EraseDeletedAsync("", TimeSpan.Zero);
        var second = await client.EraseDeletedAsync("", TimeSpan.Zero);
        await Wait.UntilAsync(async () => // The slot may get the value after the other two have answered.
            (await cluster.Acceptors[0].Inner.ScanAsync(new ScanRequest(1, "", null, 10), default)).Rows is
                [{ AcceptedBallot.IsZero: false }]);
        var third = await client.EraseDeletedAsync("", TimeSpan.Zero);

        Assert.Equal((0, 1, 0), (first.Repaired, second.Repaired, third.Repaired));
    }

    [Fact]
    public async Task A_refused_retry_on_an_absent_register_leaves_no_row_for_good()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        var key = new RegisterKey("never");
        var swap = new Change.CompareAndSwap(new ETag(Guid.NewGuid(), 1), Bytes("x"));
        var retry = new Operation(new OperationId(Guid.NewGuid()), swap, RetryPosition: ETag.Absent);
        Assert.IsType<Outcome.Refused>(await client.ExecuteAsync(key, retry, timeout: null));

        await Wait.UntilAsync(async () => // It takes another sweep if the last slot gets its request late.
        {
            await client.EraseDeletedAsync("", TimeSpan.Zero);
            return cluster.Acceptors.All(acceptor => acceptor.Calls > 0 && acceptor.Inner.Count == 0);
        });
    }

    [Fact]
    public async Task A_sweep_that_fails_is_told_of_and_followed_by_another()
    {
        var cluster = new Cluster();
        using var stop = new CancellationTokenSource();
        var failures = new List<Exception>();
        cluster.Acceptors[0].Down = cluster.Acceptors[1].Down = true;

        await cluster.Client().EraseInBackgroundAsync(
            TimeSpan.Zero, TimeSpan.FromMilliseconds(1), _ => stop.Cancel(), stop.Token, failure =>
            {
                failures.Add(failure);
                cluster.Acceptors[0].Down = cluster.Acceptors[1].Down = failures.Count < 2;
            });

        Assert.Equal(2, failures.Count);
        Assert.All(failures, failure => Assert.IsType<AcceptorUnavailableException>(failure));
    }

    [Fact]
    public async Task Erasing_a_register_of_which_there_are_only_promises_leaves_no_row()
    {
        var cluster = new Cluster();
        var client = cluster.Client(Cluster.Patient);
        await client.CompareAndSwapAsync(new RegisterKey("never"), new ETag(Guid.NewGuid(), 1), Bytes("x"));

        var erased = await client.EraseAsync(new RegisterKey("never"));

        Assert.Equal(ErasureResult.Erased, erased);
        Assert.Equal(0, cluster.Acceptors.Sum(acceptor => acceptor.Inner.Count));
    }

    [Fact]
    public async Task A_late_tombstone_of_one_slot_does_not_make_a_sweep_outbid_a_live_register()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        var key = new RegisterKey("a register");
        await client.PutAsync(key, Bytes("one"));
        await client.DeleteAsync(key);
        await cluster.CalledAsync(3 * 3); // Prepare, accept, accept. The third slot may answer after the quorum.
        await cluster.ClientWithout(2).CreateAsync(key, Bytes("two"));
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.Reset());

        var counts = await client.EraseDeletedAsync("", TimeSpan.Zero);

        Assert.Equal(default, counts);
        Assert.Equal(0, cluster.Acceptors.Sum(acceptor => acceptor.Calls));
    }

    [Fact] // Erasing under load loses nothing.
    public async Task Erasing_while_registers_are_deleted_and_created_loses_no_change()
    {
        var cluster = new Cluster();
        var clients = Enumerable.Range(0, 3).Select(_ => cluster.Client()).ToArray();
        using var stop = new CancellationTokenSource();
        var sweeps = 0L;
        var sweeper = clients[0].EraseInBackgroundAsync(
            TimeSpan.Zero,
            TimeSpan.FromMilliseconds(1),
            counts => Interlocked.Add(ref sweeps, counts.Erased),
            stop.Token);

        await Parallel.ForAsync(0, 8, async (worker, _) =>
        {
            var key = new RegisterKey($"r{worker}");
            for (var i = 0; i < 100; i++)
            {
                var client = clients[(worker + i) % clients.Length];
                var create = await client.CreateAsync(key, Bytes($"{worker}.{i}"));
                var read = await clients[(worker + i + 1) % clients.Length].GetAsync(key);
                if (create is Outcome.Unknown && Assert.IsType<Outcome.Applied>(read).ETag.IsAbsent)
                {
                    continue;
                }

                var delete = await client.DeleteAsync(key, Assert.IsType<Outcome.Applied>(read).ETag);

                // Here, tombstones are erased at once, which is sooner than rule 12 allows. So the outcome of an
                // operation may be unknown. But no change may be lost, and no deleted value may come back.
                Assert.Equal($"{worker}.{i}", Text(read));
                Assert.True(create is Outcome.Applied or Outcome.Unknown, create.ToString());
                Assert.True(delete is Outcome.Applied or Outcome.Unknown, delete.ToString());
                Assert.False(Assert.IsType<Outcome.Applied>(await client.GetAsync(key)).Current.Exists);
            }
        });

        await stop.CancelAsync();
        await sweeper;
        Assert.True(Interlocked.Read(ref sweeps) > 0);
    }

    /// <summary>
    /// Makes a client that has deleted so many registers at every acceptor. Its requests so far do not count.
    /// </summary>
    private static async Task<RegisterClient> DeletedAsync(Cluster cluster, int registers)
    {
        // Otherwise the queue of a slot that lags behind could be full, and what does not fit is not sent.
        var client = cluster.Client(Cluster.Patient with { QueueMax = 3 * registers });
        var keys = Enumerable.Range(0, registers).Select(i => new RegisterKey($"r{i}")).ToList();
        await Task.WhenAll(keys.Select(key => client.PutAsync(key, Bytes("1"))));
        await Task.WhenAll(keys.Select(key => client.DeleteAsync(key)));
        await cluster.CalledAsync(registers * 3 * 3);
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.Reset());
        return client;
    }
}
