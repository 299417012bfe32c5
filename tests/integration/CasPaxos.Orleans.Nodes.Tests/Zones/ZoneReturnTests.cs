using System.Threading.Channels;
using CasPaxos.Coordination;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Streams;

namespace CasPaxos.Orleans.Nodes.Tests.Zones;

/// <summary>A client that has returned to its zone still hears from the silo that it used while it was away.</summary>
public sealed class ZoneReturnTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly RegisterKey Watched = new("watched");

    [Fact]
    [Trait("Category", "Slow")]
    public Task Old_grains_observers_and_subscriptions_work_after_the_gateway_of_the_zone_has_returned() =>
        RunAsync(
            leave: static cluster => Task.Run(cluster.GatewayOf(1).StopListening),
            comeBack: static cluster => Task.Run(cluster.GatewayOf(1).ListenAgain),
            rounds: 1);

    [Fact]
    [Trait("Category", "Slow")]
    public Task Old_grains_observers_and_subscriptions_work_after_each_restart_of_the_zones_silo() =>
        RunAsync(static zoned => zoned.Silos.StopAsync(1), static zoned => zoned.Silos.StartAsync(1), rounds: 2);

    private static async Task RunAsync(Func<ZonedCluster, Task> leave, Func<ZonedCluster, Task> comeBack, int rounds)
    {
        await using var scope = new TestScope();
        var (cluster, log) = (await StartAsync(scope), new RecordingLogger());
        var client = await cluster.ConnectAsync("b", log, static own => own.AddCasPaxosStreams("events").AddCasPaxos());
        var (grains, events) = (client.Services.GetRequiredService<IClusterClient>(), Channel.CreateUnbounded<int>());
        var observer = new Observer();
        var reference = grains.CreateObjectReference<IZoneObserver>(observer);
        await StreamOf(client.Services).SubscribeAsync((number, _) => events.Writer.WriteAsync(number).AsTask());
        await using var watch = client.Services.GetRequiredService<Coordinator>()
            .WatchAsync(Watched).GetAsyncEnumerator();
        await watch.MoveNextAsync();

        for (var round = 1; round <= rounds; round++)
        {
            log.Clear();
            await leave(cluster);
            await Eventually.HoldsAsync(() => Task.FromResult(log.Ids.Contains(5011)));
            await Eventually.HoldsAsync(async () => await TryPlaceAsync(grains) == "silo-0");
            var old = grains.GetGrain<IZoneGrain>(Guid.NewGuid());
            Assert.Equal("silo-0", (await old.LocateAsync()).Silo);

            await comeBack(cluster);
            await Eventually.HoldsAsync(() => Task.FromResult(log.Ids.Contains(5012)));

            // Orleans closes connections when it gets a list, which is every half second here.
            Assert.Equal("silo-0", (await old.LocateAsync(TimeSpan.FromSeconds(1.5))).Silo);
            Assert.Equal("silo-1", await TryPlaceAsync(grains));
            Assert.Equal(2 * round, await old.AskAsync(reference, round));

            await StreamOf(cluster[0]).OnNextAsync(round);
            await ReadAsync(events.Reader, round).WaitAsync(Patience);

            await cluster[0].GetRequiredService<IRegisterClient>().PutAsync(Watched, new[] { (byte)round });
            await ReadAsync(watch, round).WaitAsync(Patience);
        }

        GC.KeepAlive(observer);
    }

    private static async Task<ZonedCluster> StartAsync(TestScope scope)
    {
        var cluster = new ZonedCluster(scope, "ab", members: 1);
        cluster.Silos.Configure = static silo => silo
            .AddCasPaxosStreams("events")

            // A silo that holds messages back must not be saved by the time at which it forgets the client.
            .Configure<SiloMessagingOptions>(static options => options.ClientDropTimeout = TimeSpan.FromHours(1))

            // A call to the subscriber can be lost with the cut connection, and is repeated only after this time.
            .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = TimeSpan.FromSeconds(30));
        await cluster.InitializeAsync();
        await cluster.Silos.StartAsync(1);
        return cluster;
    }

    private static IAsyncStream<int> StreamOf(IServiceProvider services) =>
        services.GetRequiredKeyedService<IStreamProvider>("events").GetStream<int>("zones", "one");

    /// <summary>Returns the silo of a new grain; null if the call fails, as it may while the gateway leaves.</summary>
    private static async Task<string?> TryPlaceAsync(IGrainFactory grains)
    {
        try
        {
            return (await grains.GetGrain<IZoneGrain>(Guid.NewGuid()).LocateAsync()).Silo;
        }
        catch (Exception failure) when (failure is OrleansException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>An earlier event may be delivered again.</summary>
    private static async Task ReadAsync(ChannelReader<int> events, int number)
    {
        while (await events.ReadAsync() is var found && found != number)
        {
            Assert.InRange(found, 1, number);
        }
    }

    private static async Task ReadAsync(IAsyncEnumerator<WatchEvent> watch, int number)
    {
        while (watch.Current is not WatchEvent.Changed { State.Payload.Span: [var found] } || found != number)
        {
            Assert.True(await watch.MoveNextAsync());
        }
    }

    private sealed class Observer : IZoneObserver
    {
        public Task<int> DoubleAsync(int number) => Task.FromResult(2 * number);
    }
}
