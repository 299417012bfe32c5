using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Two silos on three nodes get a higher setting one after the other, while a client publishes.</summary>
[Trait("Category", "Slow")]
public sealed class RollingGrowthTests : IAsyncLifetime
{
    private readonly StreamCluster _cluster = new TwoSilos();

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory, InlineData(false), InlineData(true)]
    public async Task Each_stream_keeps_its_events_and_their_order(bool killsDuringGrowth)
    {
        // One stream for each of the later queues. The consumer of the last one is stuck throughout.
        var streams = Enumerable.Range(0, 1000).Select(static _ => NewStream(NumberReaderGrain.Namespace))
            .DistinctBy(static stream => EventRecord.QueueOf(stream, 6))
            .OrderBy(static stream => EventRecord.QueueOf(stream, 6)).ToArray();
        var inboxes = Array.ConvertAll(streams, NumberReaderGrain.InboxOf);
        inboxes[^1].Handle = static _ => throw new IOException("Not yet.");
        using var stop = new CancellationTokenSource();
        var counts = Task.WhenAll(streams.Select(id => PublishAsync(_cluster.Get<int>(Plain, id), stop.Token)));
        var old = _cluster.Cluster.GetActiveSilos().ToArray();
        await inboxes[0].WaitForAsync(5);

        _cluster.Queues = 6;
        var (first, second) =
            (await _cluster.Cluster.StartAdditionalSiloAsync(), await _cluster.Cluster.StartAdditionalSiloAsync());
        await _cluster.Cluster.StopSiloAsync(old[0]);
        await inboxes[0].WaitForAsync(inboxes[0].Items.Max() + 150);
        Assert.Equal(2, (await _cluster.LogsOfAsync(Plain)).Count);
        await _cluster.Cluster.StopSiloAsync(old[1]);
        var host = first.ServiceProvider.GetRequiredKeyedService<StreamHost>(Plain);
        await Eventually.HoldsAsync(async () => (await _cluster.LogsOfAsync(Plain)).Count > 2);
        await (killsDuringGrowth ? _cluster.Cluster.KillSiloAsync(second) : Task.CompletedTask);
        await Eventually.HoldsAsync(async () =>
            await _cluster.LogsOfAsync(Plain) is { Count: 6 } logs && logs.TrueForAll(static log => log.Next > 10));
        inboxes[^1].Handle = static _ => Task.CompletedTask;
        await stop.CancelAsync();

        foreach (var (inbox, count) in inboxes.Zip(await counts))
        {
            Assert.Equal(Enumerable.Range(0, count), (await inbox.WaitForAsync(count - 1)).Distinct());
            Assert.Empty(inbox.Errors.OfType<QueueCacheMissException>());
        }

        await _cluster.DrainAsync(Plain);
        Assert.Equal([2, 6], host.Counts);
        Assert.Empty(await _cluster.AdminOf(Plain).ListDeadLettersAsync().ToListAsync());
    }

    /// <summary>Does not wait for acknowledgements, so that events are on their way when the stream moves.</summary>
    private static async Task<int> PublishAsync(IAsyncStream<int> stream, CancellationToken stop)
    {
        var sent = new List<Task>();
        for (; !stop.IsCancellationRequested; await Task.Delay(20, CancellationToken.None))
        {
            sent.Add(stream.OnNextAsync(sent.Count));
        }

        await Task.WhenAll(sent);
        return sent.Count;
    }

    private sealed class TwoSilos : StreamCluster
    {
        protected override short Silos => 2;

        protected override bool IsPatient => true;
    }
}
