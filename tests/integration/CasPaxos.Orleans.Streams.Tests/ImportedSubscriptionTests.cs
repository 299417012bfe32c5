using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>An import replaces first the queue, and then the stored subscriptions, while a silo runs.</summary>
public sealed class ImportedSubscriptionTests
{
    private readonly TestStore.Memory _store = new();
    private readonly StreamId _stream = StreamCluster.NewStream();
    private readonly Inbox<int> _inbox = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_subscriber_gets_events_although_the_file_does_not_know_the_agent(bool isLate)
    {
        await using var silo = await new SingleSilo(_store).StartAsync();
        Undo subscriptions = null!;
        await silo.RestartAgentAsync(between: async () =>
        {
            await silo.Get<int>(_stream).SubscribeAsync(new Inbox<int>());
            subscriptions = await Undo.OfKeysAsync(_store.Connect(), ReservedKeys.Grains);
        });
        var queue = await ExportQueueAsync(silo);

        await ImportAsync(queue);
        await (isLate ? PassAsync(silo, 2) : Task.CompletedTask);
        await ImportAsync(subscriptions);
        await Eventually.HoldsAsync(() => TrySubscribeAsync(silo));
        await silo.PublishAsync(_stream, 100, 3);

        Assert.Equal([100, 101, 102], (await _inbox.WaitForAsync(102)).Where(static n => n >= 100).Distinct());
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_subscription_that_is_brought_back_after_the_queue_gets_events_again()
    {
        await using var silo = await new SingleSilo(_store).StartAsync();
        var handle = await silo.Get<int>(_stream).SubscribeAsync(_inbox);
        await silo.Get<int>(_stream).SubscribeAsync(new Inbox<int>());
        var subscriptions = await Undo.OfKeysAsync(_store.Connect(), ReservedKeys.Grains);
        await silo.RemoveAsync(handle);
        var queue = await ExportQueueAsync(silo);

        await ImportAsync(queue);
        await PassAsync(silo, 2);
        await ImportAsync(subscriptions);

        await Eventually.HoldsAsync(async () =>
        {
            await PassAsync(silo, 100);
            return _inbox.Items.Contains(100);
        });
    }

    private static Task ImportAsync(Undo undo) =>
        Eventually.HoldsAsync(async () => await undo.ImportAsync() == "1 Overwritten");

    private async Task<Undo> ExportQueueAsync(SingleSilo silo)
    {
        await PassAsync(silo, 0);
        var queue = await Undo.PrepareAsync(_store.Connect(), ProviderName.AllQueues);
        await PassAsync(silo, 1);
        return queue;
    }

    private async Task PassAsync(SingleSilo silo, int number)
    {
        await silo.PublishAsync(_stream, number, 1);
        await silo.DrainAsync();
    }

    /// <summary>The first attempt fails if Orleans still has the replaced subscriptions in memory.</summary>
    private async Task<bool> TrySubscribeAsync(SingleSilo silo)
    {
        try
        {
            await silo.Get<int>(_stream).SubscribeAsync(_inbox);
            return true;
        }
        catch (global::Orleans.Storage.InconsistentStateException)
        {
            return false;
        }
    }
}
