using CasPaxos.Testing;

namespace CasPaxos.Orleans.Streams.Tests;

public sealed class WaitingClusterTests
{
    [Fact, Trait("Category", "Slow")]
    public async Task The_first_cluster_keeps_the_subscription_of_a_client_of_the_waiting_one()
    {
        var (store, stream, inbox) = (new TestStore.Memory(), StreamCluster.NewStream(), new Inbox<int>());
        await using var logs = new LogClient(store.Connect());
        await using var blue = await new SingleSilo(store)
        {
            Agents = static agents => agents.MaxEventDeliveryTime = TimeSpan.FromSeconds(6),
        }.StartAsync();
        await blue.PublishAsync(StreamCluster.NewStream(), 0, 1);
        await blue.DrainAsync();
        await using var green = await new SingleSilo(store) { Cluster = "green" }.StartAsync();
        var turns = new HashSet<string>();
        await Eventually.HoldsAsync(async () =>
            turns.Add((await logs.ListAsync(SingleSilo.TurnLog).SingleAsync()).MetadataETag) && turns.Count > 2);
        await green.Get<int>(stream).SubscribeAsync(inbox);

        await blue.PublishAsync(stream, 1, 1);
        await blue.DrainAsync();
        Assert.Single(await blue.Admin.ListDeadLettersAsync().ToListAsync());
        await blue.DisposeAsync();
        await green.PublishAsync(stream, 2, 1);

        Assert.Contains(2, await inbox.WaitForAsync(2));
    }
}
