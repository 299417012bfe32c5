using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Erasing;
using CasPaxos.Testing.Clocks;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>A sweep in the background lets users go first, and still comes to its end.</summary>
public sealed class ErasingPaceTests
{
    [Theory]
    [InlineData(0, 8, 40)]
    [InlineData(19, 8, 40)]
    [InlineData(20, 256, 0)]
    public async Task A_sweep_rests_only_in_its_first_minutes(int minutes, int batch, int rest)
    {
        var time = new ManualClock();
        var budget = new BackgroundBudget(time);
        var users = UsersFirst.ForWriter(budget, Sweeper.PatienceFor(TimeSpan.FromHours(1)));
        time.Advance(TimeSpan.FromMinutes(minutes));

        var run = users.RunAsync(WorkAsync, default);

        Assert.Equal((batch, 1, 0), (users.LimitChanges(256), users.LimitChanges(1), users.LimitChanges(0)));
        Assert.Equal((rest == 0, TimeSpan.FromMilliseconds(rest)), (run.IsCompleted, budget.Charge(TimeSpan.Zero)));
        time.Advance(TimeSpan.FromMilliseconds(rest));
        Assert.True(await run);

        Task<bool> WorkAsync()
        {
            time.Advance(TimeSpan.FromMilliseconds(10));
            return Task.FromResult(true);
        }
    }

    [Fact]
    public void A_slot_that_has_failed_and_left_does_not_slow_the_rest_of_a_sweep()
    {
        var time = new ManualClock();
        List<SlotAvailability> slots = [new(0, new(), time), new(1, new(), time)];
        var pace = new ErasingPace(slots);
        pace.AllListed(true);
        slots[1].Failed("It is down.");
        time.Advance(TimeSpan.FromMinutes(1));

        var asMember = pace.Next();
        slots.RemoveAt(1);

        Assert.Equal((1, ErasingPace.Batch), (asMember, pace.Next()));
    }

    [Fact]
    public async Task A_sweep_in_the_background_rests_after_a_small_batch_and_then_goes_on()
    {
        var (time, cluster) = (new ManualClock(), new Cluster());
        var (client, step) = (cluster.Client(time: time), TimeSpan.FromMilliseconds(1));
        var keys = Enumerable.Range(0, 100).Select(i => new RegisterKey($"r{i}")).ToList();
        await Task.WhenAll(keys.Select(key => client.PutAsync(key, Bytes("1"))));
        await Task.WhenAll(keys.Select(key => client.DeleteAsync(key)));
        await cluster.CalledAsync(100 * 3 * 3);
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.Reset());
        var release = cluster.Acceptors[0].Hold();
        using var stop = new CancellationTokenSource();

        var sweeps = client.EraseInBackgroundAsync(TimeSpan.Zero, step, swept: null, stop.Token);
        await cluster.CalledAsync(1);
        time.Advance(step); // So the first batch takes time.
        release();
        await Wait.UntilAsync(() => cluster.Acceptors[0].Inner.Count <= 100 - 8);
        await Task.Delay(100); // The client's clock stands still, so its rest cannot end.
        var resting = cluster.Acceptors[0].Inner.Count;
        await Wait.UntilAsync(() =>
        {
            time.Advance(step);
            return cluster.Acceptors.All(acceptor => acceptor.Inner.Count == 0);
        });
        await stop.CancelAsync();
        await sweeps;

        Assert.Equal(100 - 8, resting);
    }
}
