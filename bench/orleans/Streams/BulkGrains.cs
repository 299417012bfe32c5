using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Bench;

/// <summary>Publishes random bytes, which cannot be compressed.</summary>
public interface IBulkProducerGrain : IGrainWithIntegerKey
{
    /// <summary>Publishes on a number of streams in turn, and keeps a number of events in flight.</summary>
    [ResponseTimeout("00:30:00")]
    Task PublishAsync(int events, int bytes, int inFlight, int streams);
}

/// <summary>Counts the events of the stream with its key.</summary>
public interface IBulkConsumerGrain : IGrainWithStringKey
{
    [AlwaysInterleave]
    Task<int> CountAsync();

    /// <summary>From now on, each event takes 5 s.</summary>
    Task SlowDownAsync();
}

[ActivationCountBasedPlacement]
public sealed class BulkProducerGrain : Grain, IBulkProducerGrain
{
    public Task PublishAsync(int events, int bytes, int inFlight, int streams)
    {
        var (provider, sent) = (this.GetStreamProvider(StreamSilo.Provider), 0);
        return Task.WhenAll(Enumerable.Range(0, inFlight).Select(async _ =>
        {
            while (sent++ < events)
            {
                var (data, key) = (new byte[bytes], (this.GetPrimaryKeyLong() + sent) % streams);
                Random.Shared.NextBytes(data);
                await provider.GetStream<byte[]>(BulkConsumerGrain.Namespace, $"{key}").OnNextAsync(data);
            }
        }));
    }
}

/// <remarks>Its first event activates it beside the pulling agent, so a delivery does not cross the network.</remarks>
[ImplicitStreamSubscription(Namespace), PreferLocalPlacement]
public sealed class BulkConsumerGrain : Grain, IBulkConsumerGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "bulk";

    private int _count;
    private TimeSpan _delay;

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<byte[]>().ResumeAsync((_, _) =>
        {
            _count++;
            return Task.Delay(_delay);
        });

    public Task<int> CountAsync() => Task.FromResult(_count);

    public Task SlowDownAsync()
    {
        _delay = TimeSpan.FromSeconds(5);
        return Task.CompletedTask;
    }
}
