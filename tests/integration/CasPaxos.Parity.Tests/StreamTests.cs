using System.Collections.Concurrent;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.BroadcastChannel;
using Orleans.Streams;

namespace CasPaxos.Parity.Tests;

/// <summary>Streams and broadcast channels.</summary>
public abstract class StreamTests(SharedCluster shared, string provider = Hosts.Streams)
{
    public static TheoryData<Caller> Callers => [.. Enum.GetValues<Caller>()];

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task The_subscription_of_a_grain_outlives_its_activation(Caller producer)
    {
        var client = (await shared.GetAsync()).ClientOf(producer);
        var key = $"{provider}.{Cluster.NewKey()}";
        var stream = client.GetStreamProvider(provider).GetStream<string>(SubscriberGrain.Namespace, key);
        var reader = client.GetGrain<ISubscriberGrain>(key);
        await reader.SubscribeAsync();
        await stream.OnNextAsync("first");
        await ReceivesAsync(reader, "first");

        await Cluster.ReactivateAsync(reader);
        await stream.OnNextAsync("second");

        await ReceivesAsync(reader, "first", "second");
        await reader.UnsubscribeAsync();
        Assert.Equal(0, await reader.SubscriptionsAsync());
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task An_event_activates_an_implicit_subscriber(Caller producer)
    {
        var client = (await shared.GetAsync()).ClientOf(producer);
        var key = Cluster.NewKey();

        await client.GetStreamProvider(provider).GetStream<string>(ImplicitReaderGrain.Namespace, key)
            .OnNextBatchAsync(["first", "second"]);

        await ReceivesAsync(client.GetGrain<IImplicitReaderGrain>(key), "first", "second");
    }

    [Theory]
    [InlineData(Caller.ExternalClient, Caller.CoHostedClient)]
    [InlineData(Caller.CoHostedClient, Caller.ExternalClient)]
    public async Task A_client_receives_the_events_of_another(Caller producer, Caller consumer)
    {
        var cluster = await shared.GetAsync();
        var id = StreamId.Create("clients", Cluster.NewKey());
        var received = new ConcurrentQueue<string>();
        var subscription = await cluster.ClientOf(consumer).GetStreamProvider(provider).GetStream<string>(id)
            .SubscribeAsync((text, _) =>
            {
                received.Enqueue(text);
                return Task.CompletedTask;
            });

        await cluster.ClientOf(producer).GetStreamProvider(provider).GetStream<string>(id)
            .OnNextBatchAsync(["first", "second"]);

        await Eventually.HoldsAsync(() => Task.FromResult(received.Count >= 2));
        Assert.Equal(["first", "second"], received);
        await subscription.UnsubscribeAsync();
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task A_second_subscriber_begins_at_a_token_and_gets_the_context_of_the_producer(Caller caller)
    {
        var stream = (await shared.GetAsync()).ClientOf(caller).GetStreamProvider(provider)
            .GetStream<int>("clients", Cluster.NewKey());
        var (tokens, replayed) = (new ConcurrentQueue<StreamSequenceToken>(), new ConcurrentQueue<string>());
        var first = await stream.SubscribeAsync((_, token) => Task.Run(() => tokens.Enqueue(token!)));
        foreach (var number in Enumerable.Range(0, 3))
        {
            RequestContext.Set("tenant", $"t{number}");
            await stream.OnNextAsync(number);
        }

        RequestContext.Clear();
        await Eventually.HoldsAsync(() => Task.FromResult(tokens.Count >= 3));

        var second = await stream.SubscribeAsync(
            (number, _) => Task.Run(() => replayed.Enqueue($"{number} {RequestContext.Get("tenant")}")),
            tokens.ElementAt(1));

        await Eventually.HoldsAsync(() => Task.FromResult(replayed.Count >= 2));
        Assert.Equal(["1 t1", "2 t2"], replayed);
        await Task.WhenAll(first.UnsubscribeAsync(), second.UnsubscribeAsync());
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task A_broadcast_activates_its_subscriber(Caller producer)
    {
        var cluster = await shared.GetAsync();
        var key = Cluster.NewKey();

        await cluster.ServicesOf(producer).GetRequiredKeyedService<IBroadcastChannelProvider>(Hosts.Channels)
            .GetChannelWriter<string>(ChannelId.Create(ChannelReaderGrain.Namespace, key)).Publish("news");

        await ReceivesAsync(cluster.Client.GetGrain<IChannelReaderGrain>(key), "news");
    }

    /// <summary>Streams deliver at least once, so an event may be repeated.</summary>
    private static async Task ReceivesAsync(IReader reader, params string[] expected) => Assert.Equal(
        expected,
        (await Eventually.ReachedAsync(reader.ReceivedAsync, seen => seen.Contains(expected[^1]))).Distinct());

    [Collection(nameof(Nodes))]
    public sealed class OnNodes(Nodes nodes) : StreamTests(nodes);

    [Collection(nameof(Nodes))]
    public sealed class DurableOnNodes(Nodes nodes) : StreamTests(nodes, Hosts.DurableStreams);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class OnTeams(Teams teams) : StreamTests(teams);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class DurableOnTeams(Teams teams) : StreamTests(teams, Hosts.DurableStreams);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class OnDatabases(Databases databases) : StreamTests(databases);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class DurableOnDatabases(Databases databases) : StreamTests(databases, Hosts.DurableStreams);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithTextJson(TextJsonNodes nodes) : StreamTests(nodes);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class DurableWithTextJson(TextJsonNodes nodes) : StreamTests(nodes, Hosts.DurableStreams);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithBinary(BinaryNodes nodes) : StreamTests(nodes);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class DurableWithBinary(BinaryNodes nodes) : StreamTests(nodes, Hosts.DurableStreams);

    [Collection(nameof(AdoNet))]
    [Trait("Category", "Slow")]
    public sealed class OnAdoNet(AdoNet adoNet) : StreamTests(adoNet);
}
