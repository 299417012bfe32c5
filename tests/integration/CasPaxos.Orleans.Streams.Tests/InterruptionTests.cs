using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Streams through outages, imports and deployments.</summary>
public sealed class InterruptionTests
{
    private readonly TestStore.Memory _store = new();
    private readonly StreamId _stream = StreamCluster.NewStream(NumberReaderGrain.Namespace);

    private Inbox<int> Inbox => NumberReaderGrain.InboxOf(_stream);

    [Fact, Trait("Category", "Slow")]
    public async Task An_outage_in_which_Orleans_takes_a_stream_for_inactive_loses_no_event()
    {
        await using var silo = await new SingleSilo(_store)
        {
            IsPatient = false,
            Agents = static agents => agents.StreamInactivityPeriod = agents.MaxEventDeliveryTime = Seconds(1),
        }.StartAsync();
        var published = new TaskCompletionSource();
        Inbox.Handle = async _ =>
        {
            await published.Task;
            Assert.False(silo.IsCutOff);
        };
        await silo.PublishAsync(_stream, 0, 10);

        silo.IsCutOff = true;
        published.SetResult();
        await Task.Delay(Seconds(12)); // The dead letter cannot be stored, and the agent drops the cursor.
        silo.IsCutOff = false;

        var received = await Inbox.WaitForAsync(9);
        await silo.DrainAsync();
        var buried = await silo.Admin.ListDeadLettersAsync().Select(static letter => letter.Id).ToListAsync();
        Assert.All(Enumerable.Range(0, 10), n => Assert.True(received.Contains(n) || buried.Contains($"0-{n}")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_event_is_skipped_after_the_log_was_imported_or_deleted(bool isDeleted)
    {
        await using var silo = await new SingleSilo(_store).StartAsync();
        await silo.PublishAsync(_stream, 0, 3);
        await silo.DrainAsync();
        var undo = await Undo.PrepareAsync(_store.Connect(), ProviderName.AllQueues);
        await silo.PublishAsync(_stream, 3, 5);
        await Inbox.WaitForAsync(7);

        await (isDeleted ? DeleteQueueAsync() : Eventually.HoldsAsync(async () => await ImportAsync(undo)));
        await silo.PublishAsync(_stream, 100, 10);

        Assert.Equal(Enumerable.Range(100, 10), (await Inbox.WaitForAsync(109)).Where(IsNew).Distinct());
        Assert.True(Inbox.TokenOf(100).Newer(Inbox.TokenOf(7)));
        Assert.Contains(4855, silo.Logged.Ids);
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_token_that_an_import_has_undone_resumes_with_the_first_new_event()
    {
        Undo undo;
        await using (var before = await new SingleSilo(_store).StartAsync())
        {
            await before.PublishAsync(_stream, 0, 3);
            await before.DrainAsync();
            undo = await Undo.PrepareAsync(_store.Connect(), ProviderName.AllQueues);
            await before.PublishAsync(_stream, 3, 5);
            await Inbox.WaitForAsync(7);
            await before.Client.GetGrain<INumberReaderGrain>(_stream.GetKeyAsString()).ResumeAfterAsync(7);
        }

        Assert.True(await ImportAsync(undo));
        await using var after = await new SingleSilo(_store).StartAsync();
        await after.RestartAgentAsync(between: () => after.PublishAsync(_stream, 100, 10));

        Assert.Equal(Enumerable.Range(100, 10), (await Inbox.WaitForAsync(109)).Where(IsNew).Distinct());
        Assert.Empty(Inbox.Errors);
    }

    [Fact]
    public Task A_second_cluster_waits_until_the_first_has_stopped() => DeployAsync(async blue =>
    {
        await blue.DisposeAsync();
        await using var logs = new LogClient(_store.Connect());
        Assert.DoesNotContain("blue", (await logs.ListAsync(SingleSilo.TurnLog).SingleAsync()).Metadata.Values);
    });

    [Fact, Trait("Category", "Slow")]
    public Task A_second_cluster_takes_over_from_one_that_no_longer_answers() =>
        DeployAsync(static blue => Task.FromResult(blue.IsCutOff = true));

    [Fact]
    public async Task The_earliest_position_as_a_default_applies_once_to_each_subscription()
    {
        await using var silo = await new SingleSilo(_store)
        {
            Agents = static agents =>
                agents.InitialSubscriptionStartPosition = StreamSubscriptionStartPosition.EarliestAvailable,
        }.StartAsync();
        var late = new Inbox<int>();
        await silo.PublishAsync(_stream, 0, 3);
        await silo.DrainAsync();
        await silo.Get<int>(_stream).SubscribeAsync(late);
        await late.WaitForAsync(2);

        await silo.RestartAgentAsync(between: () => silo.Client.GetGrain<IManagementGrain>(0)
            .ForceActivationCollection(TimeSpan.Zero));
        await silo.PublishAsync(_stream, 3, 1);

        Assert.Equal([0, 1, 2, 3], await Inbox.WaitForAsync(3));
        Assert.Equal([0, 1, 2, 3], await late.WaitForAsync(3));
        await using var logs = new LogClient(_store.Connect());
        await Eventually.HoldsAsync(async () => !await logs.ListAsync("orleans/streams/new/").AnyAsync());
    }

    private static TimeSpan Seconds(int count) => TimeSpan.FromSeconds(count);

    private static bool IsNew(int number) => number >= 100;

    private static async Task<bool> ImportAsync(Undo undo) => await undo.ImportAsync() == "1 Overwritten";

    private async Task DeleteQueueAsync()
    {
        await using var logs = new LogClient(_store.Connect());
        await logs.GetLog((await logs.ListAsync(ProviderName.AllQueues).SingleAsync()).Name).DeleteAsync();
    }

    private async Task DeployAsync(Func<SingleSilo, Task> end)
    {
        await using var blue = await new SingleSilo(_store) { IsPatient = false }.StartAsync();
        await blue.PublishAsync(_stream, 0, 1);
        await blue.DrainAsync();
        await using var green = await new SingleSilo(_store) { Cluster = "green" }.StartAsync();
        await green.WaitForLogAsync(4856);
        await blue.PublishAsync(_stream, 1, 4);
        await blue.DrainAsync();
        Assert.DoesNotContain(4857, green.Logged.Ids);

        await end(blue);
        await green.PublishAsync(_stream, 5, 2);

        Assert.Equal(Enumerable.Range(0, 7), await Inbox.WaitForAsync(6));
        Assert.Contains(4857, green.Logged.Ids);
    }
}
