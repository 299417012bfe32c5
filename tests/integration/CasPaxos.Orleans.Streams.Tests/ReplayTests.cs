using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

[Collection(nameof(StreamCluster))]
public sealed class ReplayTests(StreamCluster cluster)
{
    [Fact]
    public async Task A_replay_begins_at_its_token_within_a_batch_and_needs_no_new_event()
    {
        var (stream, first) = (cluster.Get<int>(Plain, NewStream()), new Inbox<int>());
        var subscription = await stream.SubscribeAsync(first);
        await Task.WhenAll([.. Enumerable.Range(0, 60).Chunk(3).Select(batch => stream.OnNextBatchAsync(batch))]);
        await first.WaitForAsync(59);
        await subscription.UnsubscribeAsync(); // The agent forgets the stream.
        var second = new Inbox<int>();

        await stream.SubscribeAsync(second, first.TokenOf(4));

        Assert.Equal(Enumerable.Range(4, 56), await second.WaitForAsync(59));
        await stream.OnNextAsync(60);
        Assert.Equal(Enumerable.Range(4, 57), await second.WaitForAsync(60));
        Assert.Empty(second.Errors);
    }

    [Fact]
    public async Task An_implicit_subscriber_resumes_after_its_token_with_the_rest_of_the_batch()
    {
        var id = NewStream(NumberReaderGrain.Namespace);
        var (client, inbox) = (cluster.Silo.GetRequiredService<IClusterClient>(), NumberReaderGrain.InboxOf(id));
        var stream = client.GetStreamProvider(Plain).GetStream<int>(id);
        await stream.OnNextBatchAsync([0, 1, 2]);
        await inbox.WaitForAsync(2);

        await client.GetGrain<INumberReaderGrain>(id.GetKeyAsString()).ResumeAfterAsync(1);
        await stream.OnNextAsync(3);

        Assert.Equal([0, 1, 2, 2, 3], await inbox.WaitForAsync(3));
    }

    [Fact]
    public async Task An_implicit_subscriber_does_not_get_the_event_of_its_token_again_from_the_log()
    {
        var id = NewStream(NumberReaderGrain.Namespace);
        var (client, inbox) = (cluster.Silo.GetRequiredService<IClusterClient>(), NumberReaderGrain.InboxOf(id));
        var stream = client.GetStreamProvider(Plain).GetStream<int>(id);
        await stream.OnNextAsync(0);
        await stream.OnNextAsync(1);
        await inbox.WaitForAsync(1);
        await cluster.DrainAsync(Plain); // Only the last entry stays in memory.

        await client.GetGrain<INumberReaderGrain>(id.GetKeyAsString()).ResumeAfterAsync(0);
        await stream.OnNextAsync(2);

        Assert.Equal([0, 1, 1, 2], await inbox.WaitForAsync(2));
    }

    [Fact]
    public async Task A_stream_with_an_empty_key_is_delivered()
    {
        var client = cluster.Silo.GetRequiredService<IClusterClient>();
        var stream = client.GetStreamProvider(Plain).GetStream<int>(StreamId.Create(Open, ""));
        var inbox = new Inbox<int>();
        await cluster.Get<int>(Plain, stream.StreamId).SubscribeAsync(inbox);

        await stream.OnNextAsync(1);

        Assert.Equal([1], await inbox.WaitForAsync(1));
    }

    [Fact]
    public async Task A_token_beyond_the_end_is_reported_and_hides_no_event()
    {
        var (stream, inbox) = (cluster.Get<int>(Plain, NewStream()), new Inbox<int>());

        await stream.SubscribeAsync(inbox, new EventSequenceTokenV2(1_000_000));
        await stream.OnNextAsync(1);

        Assert.Equal([1], await inbox.WaitForAsync(1));
        var error = Assert.IsType<QueueCacheMissException>(Assert.Single(inbox.Errors));
        Assert.Contains("beyond the end", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Retention_by_size_keeps_the_newest_and_a_lost_token_is_reported()
    {
        var (stream, first) = (cluster.Get<int>(Short, NewStream()), new Inbox<int>());
        await stream.SubscribeAsync(first);
        for (var number = 0; number < 150; number++)
        {
            await stream.OnNextAsync(number);
        }

        await first.WaitForAsync(149);
        await cluster.DrainAsync(Short);
        var log = await Eventually.ReachedAsync(
            async () => (await cluster.LogsOfAsync(Short))[0], static log => log.Bytes <= 4096);
        var (late, earliest) = (new Inbox<int>(), new Inbox<int>());

        await stream.SubscribeAsync(late, first.TokenOf(0));
        await stream.SubscribeAsync(earliest, StreamSubscriptionStartPosition.EarliestAvailable);

        var retained = Enumerable.Range((int)log.First, 150 - (int)log.First);
        Assert.InRange(log.Bytes, 3500, 4096);
        Assert.Equal(retained, await late.WaitForAsync(149));
        Assert.Equal(retained, await earliest.WaitForAsync(149));
        var error = Assert.IsType<QueueCacheMissException>(Assert.Single(late.Errors));
        Assert.Contains("no longer retained", error.Message, StringComparison.Ordinal);
        Assert.Empty(earliest.Errors);
    }

    [Fact, Trait("Category", "Slow")]
    public async Task Retention_by_age_spares_undelivered_events_and_a_quiet_consumer_gets_no_error()
    {
        var (stream, inbox) = (cluster.Get<int>(Brief, NewStream()), new Inbox<int>());
        await stream.SubscribeAsync(inbox);
        await stream.OnNextAsync(0);
        await inbox.WaitForAsync(0);
        await cluster.Get<int>(Brief, NewStream()).OnNextAsync(-1);
        await cluster.DrainAsync(Brief);
        await cluster.CommandAgentsAsync(Brief, PersistentStreamProviderCommand.StopAgents);
        await stream.OnNextAsync(1);

        await Eventually.HoldsAsync(async () => (await cluster.LogsOfAsync(Brief))[0].First >= 2);
        await Task.Delay(2500); // The undelivered event is now old too.
        Assert.Equal(2, (await cluster.LogsOfAsync(Brief))[0].First);
        await cluster.CommandAgentsAsync(Brief, PersistentStreamProviderCommand.StartAgents);

        Assert.Equal([0, 1], await inbox.WaitForAsync(1));
        Assert.Empty(inbox.Errors);
        await Eventually.HoldsAsync(async () => (await cluster.LogsOfAsync(Brief))[0].Bytes == 0);
    }
}
