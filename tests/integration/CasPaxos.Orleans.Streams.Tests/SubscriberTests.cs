using System.Collections.Concurrent;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Subscribers that could stop a queue, or lose their place.</summary>
[Collection(nameof(StreamCluster))]
public sealed class SubscriberTests(StreamCluster cluster)
{
    private IClusterClient Silo => cluster.Silo.GetRequiredService<IClusterClient>();

    [Fact]
    public async Task A_key_that_does_not_fit_an_implicit_subscriber_is_refused()
    {
        var streams = Silo.GetStreamProvider(Plain);

        var refused = await Assert.ThrowsAsync<ArgumentException>(
            () => streams.GetStream<int>(GuidReaderGrain.Namespace, "abc").OnNextAsync(1));

        Assert.Contains("is no key of the grain type", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_cannot_name_a_closed_stream_to_the_subscriptions_of_an_open_one()
    {
        var open = new QualifiedStreamId(Plain, NewStream());
        var contract = typeof(IStreamProvider).Assembly.GetType("Orleans.Streams.IPubSubRendezvousGrain", true)!;
        var grain = cluster.Cluster.Client.GetGrain(contract, $"{open}");
        var count = contract.GetMethod("ConsumerCount")!;

        await CountAsync(open);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => CountAsync(new(Plain, NewStream("closed"))));

        Task CountAsync(QualifiedStreamId stream) =>
            (Task)count.Invoke(grain, [stream, .. count.GetParameters()[1..].Select(static _ => (object?)null)])!;
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_grain_that_subscribes_and_stays_busy_does_not_stop_its_queue()
    {
        var (other, inbox) = (cluster.Get<int>(Small, NewStream()), new Inbox<int>());
        await other.SubscribeAsync(inbox);
        var (key, gate) = ($"{Guid.NewGuid():N}", new TaskCompletionSource());
        ReplayingGrain.Gates[key] = gate.Task;
        var busy = Silo.GetGrain<IReplayingGrain>(key).SubscribeAsync();
        await Task.Delay(2000); // It has subscribed, and the queue could have been told.

        await other.OnNextAsync(1);

        await inbox.WaitForAsync(1);
        Assert.False(busy.IsCompleted);
        gate.SetResult();
        await busy;
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_replay_continues_although_both_the_agent_and_the_grain_have_forgotten_it()
    {
        var id = NewStream();
        var (stream, inbox) = (cluster.Get<int>(Small, id), NumberReaderGrain.InboxOf(id));
        var grain = Silo.GetGrain<IReplayingGrain>(id.GetKeyAsString());
        await Task.WhenAll([.. Enumerable.Range(0, 10).Select(number => stream.OnNextAsync(number))]);
        await cluster.DrainAsync(Small);
        inbox.Handle = static number => number == 4 ? throw new IOException("Not now.") : Task.CompletedTask;
        await grain.SubscribeAsync();
        await inbox.WaitForAsync(3);
        await Eventually.HoldsAsync(async () => (await cluster.LogsOfAsync(Small))[0].Metadata.ContainsKey("replays"));

        await cluster.CommandAgentsAsync(Small, PersistentStreamProviderCommand.StopAgents);
        await grain.LeaveAsync();
        inbox.Handle = static _ => Task.CompletedTask;
        await cluster.CommandAgentsAsync(Small, PersistentStreamProviderCommand.StartAgents);

        Assert.Equal(Enumerable.Range(0, 10), (await inbox.WaitForAsync(9)).Distinct());
    }
}

public interface IGuidReaderGrain : IGrainWithGuidKey;

[ImplicitStreamSubscription(Namespace)]
public sealed class GuidReaderGrain : Grain, IGuidReaderGrain
{
    public const string Namespace = "guids";
}

public interface IReplayingGrain : IGrainWithStringKey
{
    /// <summary>Subscribes to the stream with its key from the beginning, and then waits for its gate.</summary>
    Task SubscribeAsync();

    Task LeaveAsync();
}

/// <summary>Resumes without a token.</summary>
public sealed class ReplayingGrain : Grain, IReplayingGrain
{
    public static ConcurrentDictionary<string, Task> Gates { get; } = [];

    private IAsyncStream<int> Stream => this.GetStreamProvider(Small).GetStream<int>(Open, this.GetPrimaryKeyString());

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (var subscription in await Stream.GetAllSubscriptionHandles())
        {
            await subscription.ResumeAsync(NumberReaderGrain.InboxOf(Stream.StreamId));
        }
    }

    public async Task SubscribeAsync()
    {
        await Stream.SubscribeAsync(NumberReaderGrain.InboxOf(Stream.StreamId), new EventSequenceTokenV2(0));
        await Gates.GetValueOrDefault(this.GetPrimaryKeyString(), Task.CompletedTask);
    }

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}
