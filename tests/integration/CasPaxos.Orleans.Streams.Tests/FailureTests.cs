using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

[Trait("Category", "Slow")]
public sealed class FailureTests : IAsyncLifetime
{
    private readonly StreamCluster _cluster = new TwoSilos();

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task No_event_is_skipped_while_a_node_is_down_and_queues_move()
    {
        StreamId[] streams = [.. Enumerable.Range(0, 6).Select(_ => NewStream(NumberReaderGrain.Namespace))];
        var stays = _cluster.Silo.GetRequiredService<IClusterClient>().GetStreamProvider(Plain);
        using var stop = new CancellationTokenSource();
        var counts = Task.WhenAll(streams.Select(async id =>
        {
            NumberReaderGrain.InboxOf(id).Handle = static _ => Task.Delay(15); // Slower than the producer.
            var count = 0;
            for (; !stop.IsCancellationRequested; await Task.Delay(40))
            {
                var stream = stays.GetStream<int>(id);
                await Task.WhenAll([.. Enumerable.Range(count, 3).Select(number => stream.OnNextAsync(number))]);
                count += 3;
            }

            return count;
        }));

        await _cluster.Nodes.StopNodeAsync(1);
        await NumberReaderGrain.InboxOf(streams[0]).WaitForAsync(20);
        await _cluster.Cluster.StopSiloAsync(_cluster.Cluster.GetActiveSilos().Last());
        await _cluster.Cluster.StartAdditionalSiloAsync();
        await Task.Delay(4000); // The queues have moved back.
        await stop.CancelAsync();
        await _cluster.Nodes.StartNodeAsync(1);

        foreach (var (id, count) in streams.Zip(await counts))
        {
            var received = await NumberReaderGrain.InboxOf(id).WaitForAsync(count - 1);
            Assert.Equal(Enumerable.Range(0, count), received.Distinct());
        }

        Assert.Empty(await _cluster.AdminOf(Plain).ListDeadLettersAsync().ToListAsync());
    }

    [Fact]
    public async Task Events_survive_a_stop_of_all_silos_and_a_lower_number_of_queues_is_refused()
    {
        var (failing, unread) = (NewStream(NumberReaderGrain.Namespace), NewStream(NumberReaderGrain.Namespace));
        var provider = _cluster.Silo.GetRequiredService<IClusterClient>().GetStreamProvider(Plain);
        var (inbox, tried) = (NumberReaderGrain.InboxOf(failing), new TaskCompletionSource());
        inbox.Handle = number =>
        {
            _ = number == 1 && tried.TrySetResult();
            return number == 1 ? throw new IOException("Not now.") : Task.CompletedTask;
        };
        await Task.WhenAll([.. Enumerable.Range(0, 3).Select(n => provider.GetStream<int>(failing).OnNextAsync(n))]);
        await tried.Task;
        await _cluster.CommandAgentsAsync(Plain, PersistentStreamProviderCommand.StopAgents);
        await provider.GetStream<int>(unread).OnNextBatchAsync([0, 1]);
        inbox.Handle = static _ => Task.CompletedTask;

        await _cluster.Nodes.RestartClusterAsync(_cluster.Cluster);

        Assert.Equal([0, 1, 2], (await inbox.WaitForAsync(2)).Distinct());
        Assert.Equal([0, 1], await NumberReaderGrain.InboxOf(unread).WaitForAsync(1));
        Assert.Empty(await _cluster.AdminOf(Plain).ListDeadLettersAsync().ToListAsync());
        _cluster.Queues = 1;
        var refused = await Assert.ThrowsAnyAsync<Exception>(() => _cluster.Cluster.StartAdditionalSiloAsync());
        _cluster.Queues = 2;
        Assert.Contains("2 queues, but Queues is 1. The number cannot fall", $"{refused}", StringComparison.Ordinal);
    }

    private sealed class TwoSilos : StreamCluster
    {
        protected override short Silos => 2;
    }
}
