using CasPaxos.Logs;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace CasPaxos.Parity.Tests;

/// <summary>The catalogue of stored kinds knows what the providers write.</summary>
[Collection(nameof(Nodes))]
public sealed class StoredKindTests(Nodes nodes)
{
    [Fact]
    public async Task Every_key_of_the_providers_has_a_kind()
    {
        var cluster = await UseProvidersAsync();

        var kinds = await StoredKeys.RequireKnownAsync(cluster);

        Assert.Superset(new HashSet<StoredKind>(StoredKinds.OfGrains), kinds);
        Assert.Superset(new HashSet<StoredKind> { StoredKinds.Queues, StoredKinds.JobShards }, kinds);
    }

    [Fact]
    public void So_have_the_logs_that_streams_write_only_rarely_or_briefly()
    {
        var queue = new QueueName(new ProviderName("shop", "orders"), 3);
        string[] logs =
        [
            new LetterName(queue, 7).Log, StuckName.Of(queue, "stream", Guid.Empty).Log, queue.Provider.GrowthLog(2),
            queue.Provider.NewSubscriptionPrefix + "id", queue.Provider.TurnLog, queue.Provider.SubscriberLog,
        ];

        Assert.All(logs, static log => Assert.IsNotType<ForeignKind>(StoredKinds.Of(LogKeys.Of(log).Text)));
    }

    [Theory]
    [InlineData("orleans/alarms/a")]
    [InlineData("orleans/inboxes/a")]
    [InlineData("orleans/streams/replays/a")]
    public async Task Forget_names_a_log_of_a_later_release_among_the_known_ones(string log)
    {
        var cluster = await UseProvidersAsync();
        var registers = cluster.ServicesOf(0).GetRequiredService<IRegisterClient>();
        Assert.Null(await DataCopies.FindUnknownAsync(registers, default));
        Assert.IsType<Outcome.Applied>(await registers.PutAsync(LogKeys.Of(log), new byte[1]));
        try
        {
            Assert.Equal(LogKeys.Of(log), await DataCopies.FindUnknownAsync(registers, default));
        }
        finally
        {
            await registers.DeleteAsync(LogKeys.Of(log));
        }
    }

    private async Task<Cluster> UseProvidersAsync()
    {
        var cluster = await nodes.GetAsync();
        var (grains, key) = (cluster.Client, $"{Hosts.DurableStreams}.{Cluster.NewKey()}");
        await grains.GetGrain<INoteGrain>(key).WriteAsync("a");
        await grains.GetGrain<IClockGrain>(key).RemindAsync("a", TimeSpan.FromHours(1), TimeSpan.FromHours(1));
        await grains.GetGrain<IChoreGrain>(key).ScheduleAsync("a", TimeSpan.FromMinutes(30));
        await grains.GetGrain<IChoreGrain>(key).AllowAsync();
        await grains.GetGrain<IChoreGrain>(key).ScheduleAsync("b", TimeSpan.Zero);
        await grains.GetGrain<ISubscriberGrain>(key).SubscribeAsync();
        await grains.GetStreamProvider(Hosts.DurableStreams).GetStream<string>(SubscriberGrain.Namespace, key)
            .OnNextAsync("a");

        // More than a page of the search for unknown kinds.
        await Task.WhenAll(Enumerable.Range(0, 12).Select(i => grains.GetGrain<IDiaryGrain>(key + i).WriteAsync("a")));
        await Eventually.ReachedAsync(grains.GetGrain<IChoreGrain>(key).DoneAsync, static done => done.Count > 0);
        return cluster;
    }
}
