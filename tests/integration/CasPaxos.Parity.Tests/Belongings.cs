using CasPaxos.Testing;

namespace CasPaxos.Parity.Tests;

/// <summary>What an application has on each silo when a stop begins.</summary>
internal sealed class Belongings
{
    private const int PerSilo = 10;

    private readonly Cluster _cluster;
    private readonly (string Key, int Silo)[] _grains;

    private Belongings(Cluster cluster)
    {
        _cluster = cluster;
        _grains =
        [
            .. Enumerable.Range(0, PerSilo * cluster.Addresses.Count)
                .Select(number => (Cluster.NewKey(), number / PerSilo)),
        ];
    }

    /// <summary>Leaves written states, reminders, a subscription, and drafts that are only in memory.</summary>
    public static async Task<Belongings> CreateAsync(Cluster cluster)
    {
        var belongings = new Belongings(cluster);
        var grains = cluster.Client;
        await Task.WhenAll(belongings._grains.Select(async each =>
        {
            await (await cluster.PlaceAsync(grains.GetGrain<INoteGrain>(each.Key), each.Silo)).WriteAsync(each.Key);
            await (await cluster.PlaceAsync(grains.GetGrain<IDraftGrain>(each.Key), each.Silo)).EditAsync(each.Key);
        }));
        await belongings.Clock.RemindAsync("tick", TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));
        await belongings.Subscriber.SubscribeAsync();
        return belongings;
    }

    private IClockGrain Clock => _cluster.Client.GetGrain<IClockGrain>(_grains[0].Key);

    private ISubscriberGrain Subscriber =>
        _cluster.Client.GetGrain<ISubscriberGrain>($"{Hosts.Streams}.{_grains[0].Key}");

    /// <summary>
    /// Checks what must survive a kill. On any provider, calls can time out until every silo knows of the death. So
    /// they are repeated, but a wrong answer fails at once.
    /// </summary>
    public Task AssertAfterKillAsync() => Eventually.HoldsAsync(async () =>
    {
        try
        {
            await AssertAcknowledgedAsync();
            return true;
        }
        catch (Exception lost) when (lost is TimeoutException or SiloUnavailableException)
        {
            return false;
        }
    });

    /// <summary>Checks everything, after each silo has stopped gracefully or still runs.</summary>
    /// <param name="stopped">The silos that have stopped.</param>
    public async Task AssertAllAsync(params int[] stopped)
    {
        var lost = await Task.WhenAll(_grains.Select(async each =>
        {
            var draft = _cluster.Client.GetGrain<IDraftGrain>(each.Key);
            return await draft.ReadAsync() != each.Key ? $"a state on silo {each.Silo}"
                : stopped.Contains(each.Silo) && !(await draft.RemindersAsync()).Contains(each.Key)
                    ? $"a reminder on silo {each.Silo}"
                    : null;
        }));
        Assert.Equal([], lost.OfType<string>().CountBy(what => what).Select(loss => $"{loss.Value} times {loss.Key}"));
        await AssertAcknowledgedAsync();
    }

    private async Task AssertAcknowledgedAsync()
    {
        var notes = await Task.WhenAll(
            _grains.Select(each => _cluster.Client.GetGrain<INoteGrain>(each.Key).ReadAsync()));
        Assert.Equal(_grains.Select(each => each.Key), notes.Select(note => note.Text));
        Assert.Equal(1, await Subscriber.SubscriptionsAsync());

        var before = (await Clock.TicksAsync()).Length;
        await Eventually.ReachedAsync(Clock.TicksAsync, ticks => ticks.Length > before);
    }
}
