using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Orleans.Storage;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Subscriptions that are stored, but of which Orleans' agent does not learn by itself.</summary>
public sealed class UnknownSubscriberTests : IAsyncDisposable
{
    private readonly RunningClock _clock = new();
    private readonly TestStore.Memory _store;
    private readonly StreamId _stream = StreamCluster.NewStream();
    private readonly Inbox<int> _inbox = new();

    public UnknownSubscriberTests() => _store = new(_clock);

    public ValueTask DisposeAsync() => _clock.DisposeAsync();

    [Fact]
    public async Task A_subscription_that_ends_during_the_lookup_costs_the_other_subscribers_no_event()
    {
        var (held, removed) = (NewSignal(), NewSignal());
        await using var silo = await new SingleSilo(_store)
        {
            Silo = builder => builder.AddOutgoingGrainCallFilter(async context =>
            {
                await context.Invoke();
                var isHeld = context.MethodName == "RegisterProducer" && held.TrySetResult();
                await (isHeld ? removed.Task : Task.CompletedTask);
            }),
        }.StartAsync();
        StreamSubscriptionHandle<int> leaving = null!;
        await silo.RestartAgentAsync(between: async () =>
        {
            leaving = await silo.Get<int>(_stream).SubscribeAsync(new Inbox<int>());
            await silo.Get<int>(_stream).SubscribeAsync(_inbox);
            await silo.PublishAsync(_stream, 0, 1);
        });
        await held.Task.WaitAsync(TimeSpan.FromMinutes(1));

        await leaving.UnsubscribeAsync();
        removed.SetResult();
        await silo.DrainAsync();

        Assert.Contains(0, _inbox.Items);
    }

    [Fact]
    public async Task A_subscription_that_is_imported_without_its_queue_gets_all_later_events()
    {
        await using var silo = await new SingleSilo(_store).StartAsync();
        await ImportSubscriptionAsync(silo);

        await silo.PublishAsync(_stream, 100, 3);

        Assert.Equal([100, 101, 102], await WaitForNewAsync(102));
    }

    [Fact, Trait("Category", "Slow")]
    public async Task An_imported_subscription_does_not_repeat_events_for_a_subscriber_without_a_token()
    {
        await using var silo = await new SingleSilo(_store).StartAsync();
        var other = new Inbox<int>();
        var handle = await silo.Get<int>(_stream).SubscribeAsync(other);
        await ImportSubscriptionAsync(silo);

        await silo.PublishAsync(_stream, 100, 3);
        await silo.DrainAsync();
        await handle.ResumeAsync(other);

        Assert.Equal([100, 101, 102], await WaitForNewAsync(102));
        await silo.PublishAsync(_stream, 103, 1);
        Assert.Single(await other.WaitForAsync(103), 0);
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_subscription_that_a_slow_import_brings_back_gets_the_undelivered_events_of_the_file()
    {
        await using var silo = await new SingleSilo(_store).StartAsync();
        Undo all = null!;
        await silo.RestartAgentAsync(between: async () =>
        {
            var handle = await silo.Get<int>(_stream).SubscribeAsync(_inbox);
            await silo.PublishAsync(_stream, 100, 2);
            all = await Undo.OfKeysAsync(_store.Connect(), prefix: "");
            await silo.RemoveAsync(handle);
        });
        await silo.DrainAsync();

        await all.ImportAsync(pause: async key =>
        {
            if (key.Contains(ProviderName.AllQueues, StringComparison.Ordinal))
            {
                await silo.PublishAsync(_stream, 102, 1);
                await silo.DrainAsync();
                await _clock.SkipAsync(TimeSpan.FromSeconds(13)); // The agent asks several times whether it has ended.
            }
        });
        await silo.PublishAsync(_stream, 103, 1);

        Assert.Equal([100, 101, 102, 103], await WaitForNewAsync(103));
    }

    [Theory, Trait("Category", "Slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_subscriber_gets_events_after_a_waiting_cluster_has_used_its_stream(bool hasStopped)
    {
        await using var blue = await StartDeliveringAsync();
        await using var green = await new SingleSilo(_store) { Cluster = "green" }.StartAsync();
        await green.WaitForLogAsync(4856);
        await (await SubscribeAsync(green, new Inbox<int>())).UnsubscribeAsync();
        await (hasStopped ? green.DisposeAsync() : default);

        await SubscribeAsync(blue, _inbox);
        await blue.PublishAsync(_stream, 100, 3);

        Assert.Equal([100, 101, 102], await WaitForNewAsync(102));
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_cluster_that_gets_its_turn_back_finds_the_subscriptions_that_were_made_meanwhile()
    {
        await using var blue = await StartDeliveringAsync();
        blue.IsCutOff = true;
        await using var green = await new SingleSilo(_store) { Cluster = "green" }.StartAsync();
        await _clock.HurryAsync(green.WaitForLogAsync(4857));
        await (await SubscribeAsync(green, new Inbox<int>())).UnsubscribeAsync();
        blue.IsCutOff = false;
        await blue.WaitForLogAsync(4856);
        await SubscribeAsync(blue, _inbox);

        await green.DisposeAsync();
        await blue.PublishAsync(_stream, 100, 3);

        Assert.Equal([100, 101, 102], await WaitForNewAsync(102));
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task<IEnumerable<int>> WaitForNewAsync(int last)
    {
        await _clock.HurryAsync(_inbox.WaitForAsync(last));
        return _inbox.Items.Where(static number => number >= 100).Distinct();
    }

    private async Task<SingleSilo> StartDeliveringAsync()
    {
        var silo = await new SingleSilo(_store) { IsPatient = false }.StartAsync();
        await silo.Get<int>(_stream).SubscribeAsync(new Inbox<int>());
        await silo.PublishAsync(_stream, 0, 1);
        await silo.DrainAsync();
        return silo;
    }

    /// <summary>Ends the subscription of the inbox, lets the agent see that, and brings it back.</summary>
    private async Task ImportSubscriptionAsync(SingleSilo silo)
    {
        var handle = await silo.Get<int>(_stream).SubscribeAsync(_inbox);
        var subscriptions = await Undo.OfKeysAsync(_store.Connect(), ReservedKeys.Grains);
        await silo.RemoveAsync(handle);
        await silo.PublishAsync(_stream, 0, 1);
        await silo.DrainAsync();
        await Eventually.HoldsAsync(async () => await subscriptions.ImportAsync() == "1 Overwritten");
    }

    /// <summary>An attempt fails if Orleans has subscriptions in memory that another cluster has changed.</summary>
    private async Task<StreamSubscriptionHandle<int>> SubscribeAsync(SingleSilo silo, Inbox<int> inbox)
    {
        StreamSubscriptionHandle<int>? handle = null;
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                handle = await silo.Get<int>(_stream).SubscribeAsync(inbox);
            }
            catch (InconsistentStateException)
            {
                // The grain deactivates, and reads them again.
            }

            return handle is not null;
        });
        return handle!;
    }
}
