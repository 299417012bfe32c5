using System.Collections.Concurrent;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Streams.PubSub;

namespace CasPaxos.Orleans.Streams.Tests;

public enum Start
{
    None,
    Token,
    Earliest,
    Latest,
}

public interface IVisitorGrain : IGrainWithStringKey
{
    Task CloseAsync();

    Task StayAsync(TimeSpan busy);
}

/// <summary>What a <see cref="VisitorGrain"/> does, and what it has seen.</summary>
internal sealed class Visit(Start start)
{
    private int _activations;

    public static ConcurrentDictionary<string, Visit> All { get; } = [];

    public StreamId Stream { get; } = StreamCluster.NewStream();

    public Inbox<int> Inbox { get; } = new();

    public long Token { get; init; }

    public bool Throws { get; set; }

    public bool UsesManager { get; init; }

    /// <summary>True if later activations resume the first subscription, without its start.</summary>
    public bool Resumes { get; init; }

    /// <summary>True if it subscribes only when it is already deactivating.</summary>
    public bool SubscribesAtClose { get; init; }

    public int Activations => Volatile.Read(ref _activations);

    public IVisitorGrain On(SingleSilo silo)
    {
        All[Stream.GetKeyAsString()] = this;
        return silo.Client.GetGrain<IVisitorGrain>(Stream.GetKeyAsString());
    }

    public async Task ActivateAsync(IStreamProvider provider, GrainReference grain)
    {
        if (Interlocked.Increment(ref _activations) > 1 && Resumes)
        {
            await (await provider.GetStream<int>(Stream).GetAllSubscriptionHandles()).Single().ResumeAsync(Inbox);
        }
        else if (!SubscribesAtClose)
        {
            await SubscribeAsync(provider, grain);
        }

        if (Throws)
        {
            throw new InvalidOperationException("A service is down.");
        }
    }

    public Task SubscribeAsync(IStreamProvider provider, GrainReference grain)
    {
        var stream = provider.GetStream<int>(Stream);
        return start switch
        {
            _ when UsesManager && provider.TryGetStreamSubscriptionManager(out var manager) =>
                manager.AddSubscription(SingleSilo.Provider, Stream, grain),
            Start.Token => stream.SubscribeAsync(Inbox, new EventSequenceTokenV2(Token)),
            Start.Earliest => stream.SubscribeAsync(Inbox, StreamSubscriptionStartPosition.EarliestAvailable),
            Start.Latest => stream.SubscribeAsync(Inbox, StreamSubscriptionStartPosition.Latest),
            _ => stream.SubscribeAsync(Inbox),
        };
    }
}

/// <summary>Subscribes as its visit says.</summary>
public sealed class VisitorGrain : Grain, IVisitorGrain
{
    private Visit Visit => Visit.All[this.GetPrimaryKeyString()];

    private IStreamProvider Streams => this.GetStreamProvider(SingleSilo.Provider);

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        Visit.ActivateAsync(Streams, GrainReference);

    public Task CloseAsync()
    {
        DeactivateOnIdle();
        return Visit.SubscribesAtClose ? Visit.SubscribeAsync(Streams, GrainReference) : Task.CompletedTask;
    }

    public Task StayAsync(TimeSpan busy) => Task.Delay(busy);
}
