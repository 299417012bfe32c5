using CasPaxos.Testing;
using Orleans.Streams;

namespace CasPaxos.Parity.Tests;

/// <summary>Durable streams have no control, because Orleans' streams in memory end with their silo.</summary>
[Trait("Category", "Slow")]
public sealed class StreamRestartTests
{
    [Theory]
    [InlineData(null)]
    [InlineData(Hosts.TextJson)]
    [InlineData(Hosts.Binary)]
    public async Task Acknowledged_events_arrive_after_a_stop_and_after_a_kill(string? serializer)
    {
        await using var cluster =
            await Cluster.StartAsync(new NodeProviders(1, serializer), silos: 1, inProcesses: true);
        var key = $"{Hosts.DurableStreams}.{Cluster.NewKey()}";
        await cluster.Client.GetGrain<ISubscriberGrain>(key).SubscribeAsync();
        await PublishAsync("first");
        await ReceivesAsync("first");

        await PublishAsync("before the stop");
        await cluster.Silos[0].StopAsync();
        await cluster.RestartAsync(cluster.Silos);
        await PublishAsync("after the stop");
        await ReceivesAsync("before the stop", "after the stop");

        await PublishAsync("before the kill");
        await ((ProcessSilo)cluster.Silos[0]).KillAsync();
        await cluster.RestartAsync(cluster.Silos);
        await PublishAsync("after the kill");
        await ReceivesAsync("before the kill", "after the kill");

        Task PublishAsync(string text) => cluster.Client.GetStreamProvider(Hosts.DurableStreams)
            .GetStream<string>(SubscriberGrain.Namespace, key).OnNextAsync(text);

        Task ReceivesAsync(params string[] texts) => Eventually.ReachedAsync(
            cluster.Client.GetGrain<ISubscriberGrain>(key).ReceivedAsync, received => !texts.Except(received).Any());
    }
}
