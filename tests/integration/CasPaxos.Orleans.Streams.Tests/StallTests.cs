using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>The health shows a queue that makes no progress.</summary>
public sealed class StallTests
{
    private readonly ManualClock _clock = new();
    private readonly StreamId _stream = StreamCluster.NewStream();

    [Fact]
    public async Task An_idle_or_moving_queue_is_healthy_and_a_standing_one_is_not()
    {
        await using var silo = await StartAsync();
        using var turns = new SemaphoreSlim(0);
        var host = silo.Services.GetRequiredKeyedService<StreamHost>(SingleSilo.Provider);
        var watch = new StallWatch(host, silo.Services, NullLogger<StallWatch>.Instance) { Time = _clock };
        await silo.Get<int>(_stream).SubscribeAsync(new Inbox<int> { Handle = _ => turns.WaitAsync() });
        Assert.False(await IsDegradedAfterAsync(0) || await IsDegradedAfterAsync(3600));

        await silo.PublishAsync(_stream, 0, 2);
        Assert.False(await IsDegradedAfterAsync(3600) || await IsDegradedAfterAsync(39));
        turns.Release();
        await Eventually.HoldsAsync(async () => await silo.Admin.GetQueuesAsync() is [{ Lag: 1 }]);
        Assert.False(await IsDegradedAfterAsync(39));

        Assert.True(await IsDegradedAfterAsync(3600));
        turns.Release();
        await silo.DrainAsync();
        Assert.False(await IsDegradedAfterAsync(0));

        async Task<bool> IsDegradedAfterAsync(int seconds)
        {
            _clock.Advance(TimeSpan.FromSeconds(seconds));
            await watch.LookAsync(default);
            return silo.Services.GetRequiredService<HealthSources>().All.Contains(watch)
                && (await watch.AskAsync(default)).IsDegraded;
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_finds_a_queue_without_an_agent_by_itself()
    {
        await using var silo = await StartAsync();
        var sources = silo.Services.GetRequiredService<HealthSources>();

        await silo.RestartAgentAsync(async () =>
        {
            await silo.PublishAsync(_stream, 0, 3);
            await silo.WaitForLogAsync(4858);
            await Eventually.HoldsAsync(() => Task.FromResult(sources.All.OfType<StallWatch>().Any()));
            var health = await sources.All.Single(static one => one.Name == "streams of single").AskAsync(default);
            Assert.Matches("event of queue 0 of the stream provider 'single' .* its lag is 3", $"{health}");
        });

        await Eventually.HoldsAsync(() => Task.FromResult(!sources.All.OfType<StallWatch>().Any()));
    }

    private static Task<SingleSilo> StartAsync() => new SingleSilo(new())
    {
        IsPatient = false, // A stall counts after Orleans' timeout.
        Silo = static silo => silo.Services.AddSingleton<HealthSources>(),
    }.StartAsync();
}
