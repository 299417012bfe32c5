using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Orleans.LeaseProviders;
using static CasPaxos.Coordination.Tests.MemoryCluster;

namespace CasPaxos.Coordination.Tests;

/// <summary>Watches and leases on silos, and through an Orleans client.</summary>
[Collection(nameof(Silos))]
public sealed class ServiceTests(Silos silos)
{
    [Fact]
    public async Task A_watch_that_resumes_on_other_silos_is_ordered_unique_and_complete()
    {
        var key = new RegisterKey("counter");
        await silos.Get<IRegisterClient>(0).PutAsync(key, Bytes(0));
        var watches = Task.WhenAll(Enumerable.Range(0, 4).Select(async place =>
        {
            for (var (after, last) = (default(Position?), -1); last < 200; place++)
            {
                var next = await silos.Get<Coordinator>((place % 4) - 1).WatchAsync(key, after).FirstAsync();
                Assert.InRange(int.Parse(next.State.Payload.Span, provider: null), last + 1, 200);
                (after, last) = (next.Position, int.Parse(next.State.Payload.Span, provider: null));
            }
        }));

        for (var i = 1; i <= 200; i++)
        {
            // It reads first. A blind write of a silo that was last here 80 changes ago may stay unknown (limit 24).
            await silos.Get<IRegisterClient>(i / 80).Register<int>(key).UpdateAsync(_ => i);
        }

        await watches.WaitAsync(TimeSpan.FromMinutes(3));
    }

    [Theory]
    [InlineData("silo/", 1)]
    [InlineData("client/", -1)]
    public async Task A_prefix_is_delivered_whole_then_synced_then_change_by_change(string prefix, int place)
    {
        var writer = silos.Get<IRegisterClient>(0);
        await using var quiet = new Coordinator(
            silos.Get<IRegisterClient>(place), new() { WatchInterval = TimeSpan.FromDays(1) });
        await writer.PutAsync(new($"{prefix}a"), Bytes(0));
        var watcher = new Watcher(quiet.WatchPrefixAsync(prefix));
        Assert.Equal(($"{prefix}a=0", "synced"), (await watcher.NextAsync(), await watcher.NextAsync()));

        foreach (var step in "b=1 a=2 a=absent a=3 b=absent c=4 c=5".Split(' '))
        {
            var key = new RegisterKey(prefix + step[0]);
            await writer.PutAsync(new("elsewhere"), Bytes(0));
            await (step[2..] == "absent" ? writer.DeleteAsync(key) : writer.PutAsync(key, Bytes(step[2..])));
            Assert.Equal(prefix + step, await watcher.NextAsync());
        }
    }

    [Fact]
    public async Task A_client_can_neither_watch_nor_lock_what_is_reserved()
    {
        var (client, writer) = (silos.Get<Coordinator>(-1), silos.Get<IRegisterClient>(0));
        var watcher = new Watcher(client.WatchPrefixAsync("rem"));
        await watcher.NextAsync();
        foreach (var i in new[] { 1, 2, 3 })
        {
            await writer.PutAsync(new("reminders/secret"), Bytes(i));
            await writer.PutAsync(new("remark"), Bytes(i));
            Assert.Equal($"remark={i}", await watcher.NextAsync());
        }

        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            new Watcher(client.WatchAsync(new("grains/a"))).NextAsync);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => client.AcquireAsync("orleans/grains/a"));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => client.EndSessionAsync("orleans/a"));
    }

    [Fact]
    public async Task A_lease_is_renewed_on_any_silo_and_is_invalid_after_its_release()
    {
        var (one, other) = (silos.Get<ILeaseProvider>(0), silos.Get<ILeaseProvider>(1));
        LeaseRequest[] wanted = [new("queue", TimeSpan.FromHours(1))];
        AcquiredLease[] held = [(await one.Acquire("a", wanted))[0].AcquiredLease!];

        Assert.Equal(ResponseCode.LeaseNotAvailable, (await other.Acquire("a", wanted))[0].StatusCode);
        Assert.Equal(ResponseCode.InvalidToken, (await other.Renew("b", held))[0].StatusCode);
        await other.Release("b", held);
        Assert.Equal(ResponseCode.OK, (await other.Renew("a", held))[0].StatusCode);
        await other.Release("a", held);
        Assert.Equal(ResponseCode.OK, (await other.Acquire("a", wanted))[0].StatusCode);
        Assert.Equal(ResponseCode.InvalidToken, (await one.Renew("a", held))[0].StatusCode);
    }

    [Fact]
    public async Task Silos_free_the_lock_of_a_dead_owner_although_nobody_waits_for_it()
    {
        var locks = silos.Get<Coordinator>(0);
        var terms = Sessions.SessionRecord.Of("dead", TimeSpan.FromSeconds(1));

        Assert.NotNull(
            await locks.Leases.TryAcquireAsync("abandoned", terms, new(), Timeout.InfiniteTimeSpan, default));

        await Eventually.HoldsAsync(async () => await locks.ReadLockAsync("abandoned") is []);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public Task The_queue_balancer_of_Orleans_leases_all_queues() => Eventually.HoldsAsync(async () =>
        await silos.Get<IRegisterClient>(0).ListAllAsync($"{ReservedKeys.Locks}leases/")
            .CountAsync(lease => lease.Key.Text.Contains("/leased-", StringComparison.Ordinal)) == 3);
}
