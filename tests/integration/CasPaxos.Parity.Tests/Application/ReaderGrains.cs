using Orleans.BroadcastChannel;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Parity.Tests;

public interface IReader : IResident
{
    /// <summary>Returns what the grain has received and stored.</summary>
    Task<string[]> ReceivedAsync();
}

public interface ISubscriberGrain : IReader, IGrainWithStringKey
{
    Task SubscribeAsync();

    Task UnsubscribeAsync();

    Task<int> SubscriptionsAsync();
}

public interface IImplicitReaderGrain : IReader, IGrainWithStringKey;

public interface IChannelReaderGrain : IReader, IGrainWithStringKey;

public abstract class Reader(IPersistentState<List<string>> received) : Resident, IReader
{
    public Task<string[]> ReceivedAsync() => Task.FromResult(received.State.ToArray());

    protected Task StoreAsync(string text)
    {
        received.State.Add(text);
        return received.WriteStateAsync();
    }

    protected Task StoreAsync(string text, StreamSequenceToken? token) => StoreAsync(text);
}

/// <summary>
/// Reads the stream with its own key, which begins with the provider and a dot. Orleans keeps such subscriptions in
/// <c>PubSubStore</c>.
/// </summary>
public sealed class SubscriberGrain([PersistentState("received")] IPersistentState<List<string>> received)
    : Reader(received), ISubscriberGrain
{
    public const string Namespace = "explicit";

    private IAsyncStream<string> Stream => this.GetStreamProvider(this.GetPrimaryKeyString().Split('.')[0])
        .GetStream<string>(Namespace, this.GetPrimaryKeyString());

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (var subscription in await Stream.GetAllSubscriptionHandles())
        {
            await subscription.ResumeAsync(StoreAsync);
        }
    }

    public Task SubscribeAsync() => Stream.SubscribeAsync(StoreAsync);

    public async Task UnsubscribeAsync() =>
        await (await Stream.GetAllSubscriptionHandles()).Single().UnsubscribeAsync();

    public async Task<int> SubscriptionsAsync() => (await Stream.GetAllSubscriptionHandles()).Count;
}

[ImplicitStreamSubscription(Namespace)]
public sealed class ImplicitReaderGrain([PersistentState("received")] IPersistentState<List<string>> received)
    : Reader(received), IImplicitReaderGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "implicit";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync(StoreAsync);
}

[ImplicitChannelSubscription(Namespace)]
public sealed class ChannelReaderGrain([PersistentState("received")] IPersistentState<List<string>> received)
    : Reader(received), IChannelReaderGrain, IOnBroadcastChannelSubscribed
{
    public const string Namespace = "news";

    public Task OnSubscribed(IBroadcastChannelSubscription streamSubscription) =>
        streamSubscription.Attach<string>(StoreAsync);
}
