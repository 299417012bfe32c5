using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Streams.Tests;

public sealed class SecondCheckpointTests
{
    private readonly TestStore.Memory _store = new();

    [Fact]
    public async Task It_no_longer_counts_when_a_silo_of_the_last_release_has_had_the_queue()
    {
        await using var logs = new LogClient(_store.Connect());
        await using var silo = await new SingleSilo(_store).StartAsync();
        var (stream, end) = (StreamCluster.NewStream(), new TaskCompletionSource());
        await silo.Get<int>(stream).SubscribeAsync(new Inbox<int> { Handle = _ => end.Task });
        await silo.PublishAsync(stream, 0, 1);
        await silo.PublishAsync(StreamCluster.NewStream(), 0, 3);
        await Eventually.HoldsAsync(async () => PassedOf(await ReadAsync(logs)) == 4);
        var metadata = new Dictionary<string, string>((await ReadAsync(logs)).Metadata);
        end.SetResult();
        await silo.DisposeAsync();

        // That release keeps the keys that it does not know, and removes the list of replays if it has none.
        metadata.Remove(StoredQueue.ReplaysKey);
        var state = await ReadAsync(logs);
        await logs.GetLog(state.Name).SetMetadataAsync(metadata, state.MetadataETag);

        Assert.Equal(0, PassedOf(await ReadAsync(logs)));
    }

    [Fact]
    public async Task It_passes_a_consumer_that_is_slow_but_never_stands_still()
    {
        await using var logs = new LogClient(_store.Connect());
        await using var silo = await new SingleSilo(_store).StartAsync();
        var (stream, slow) = (StreamCluster.NewStream(), new Inbox<int> { Handle = static _ => Task.Delay(200) });
        await silo.Get<int>(stream).SubscribeAsync(slow);
        await Task.WhenAll([.. Enumerable.Range(0, 100).Select(number => silo.Get<int>(stream).OnNextAsync(number))]);

        var state = await Eventually.ReachedAsync(() => ReadAsync(logs), static state => PassedOf(state) == 100);

        Assert.InRange(new StoredQueue(default, state).Delivered, 0, 99);
        slow.Handle = static _ => Task.CompletedTask;
    }

    [Fact]
    public void It_passes_no_more_streams_than_a_report_may_list()
    {
        var (checkpoint, stream) = (new Checkpoint(new(0, [])), StreamCluster.NewStream());
        var indexes = Enumerable.Range(0, Checkpoint.BehindMax + 10);

        checkpoint.Advance(1_000_000, [.. indexes.Select(index => (new StreamLag(stream, index, 1), true))]);

        Assert.Equal(Checkpoint.BehindMax, checkpoint.Progress.Passed);
        Assert.Equal(Checkpoint.BehindMax, checkpoint.Progress.Behind.Length);
    }

    private static long PassedOf(LogState state) => StoredProgress.Read(new StoredQueue(default, state)).Passed;

    private static async Task<LogState> ReadAsync(LogClient logs) =>
        await logs.ListAsync(ProviderName.AllQueues).SingleAsync();
}
