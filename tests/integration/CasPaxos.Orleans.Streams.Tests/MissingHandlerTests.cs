using CasPaxos.Testing;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streams.Tests;

public interface ISleeperGrain : IGrainWithGuidKey
{
    Task SubscribeAsync();

    Task ResumeAsync();

    Task CloseAsync();

    Task<int[]> ReceivedAsync();
}

/// <summary>Resumes its subscription only when it is told to.</summary>
public sealed class SleeperGrain : Grain, ISleeperGrain
{
    private readonly Inbox<int> _inbox = new();

    private IAsyncStream<int> Stream =>
        this.GetStreamProvider(SingleSilo.Provider).GetStream<int>(StreamCluster.Open, this.GetPrimaryKey());

    public Task SubscribeAsync() => Stream.SubscribeAsync(_inbox);

    public async Task ResumeAsync() => await (await Stream.GetAllSubscriptionHandles()).Single().ResumeAsync(_inbox);

    public Task CloseAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task<int[]> ReceivedAsync() => Task.FromResult(_inbox.Items.ToArray());
}

/// <summary>A grain is subscribed, but its activation has no handler.</summary>
public sealed class MissingHandlerTests
{
    private readonly Guid _key = Guid.NewGuid();

    private StreamId Stream => StreamId.Create(StreamCluster.Open, _key);

    [Fact]
    public async Task Its_events_become_dead_letters_that_can_be_resent()
    {
        await using var silo = await StartAsync(TimeSpan.FromSeconds(4));
        var grain = silo.Client.GetGrain<ISleeperGrain>(_key);

        await silo.PublishAsync(Stream, 0, 50);
        await silo.DrainAsync();

        var letters = await silo.Admin.ListDeadLettersAsync().ToListAsync();
        Assert.Equal(50, letters.Count);
        Assert.All(letters, static one => Assert.Contains("has no handler", one.Error, StringComparison.Ordinal));
        await grain.ResumeAsync();
        await silo.Admin.ResendAsync(letters[7].Id);
        await Eventually.ReachedAsync(grain.ReceivedAsync, static received => received is [7]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Its_events_wait_for_a_late_resumption()
    {
        await using var silo = await StartAsync(TimeSpan.FromHours(1));
        var grain = silo.Client.GetGrain<ISleeperGrain>(_key);
        await silo.PublishAsync(Stream, 0, 2);
        await Eventually.HoldsAsync(async () => await silo.Admin.ListStuckConsumersAsync().AnyAsync());

        await grain.ResumeAsync();

        await Eventually.ReachedAsync(grain.ReceivedAsync, static received => received is [0, 1]);
    }

    [Fact]
    public async Task A_grain_that_has_subscribed_again_gets_no_dead_letters()
    {
        await using var silo = await StartAsync(TimeSpan.FromSeconds(4));
        var grain = silo.Client.GetGrain<ISleeperGrain>(_key);
        await grain.SubscribeAsync();

        await silo.PublishAsync(Stream, 0, 2);
        await Eventually.ReachedAsync(grain.ReceivedAsync, static received => received is [0, 1]);
        await silo.DrainAsync();

        Assert.Empty(await silo.Admin.ListDeadLettersAsync().ToListAsync());
    }

    private async Task<SingleSilo> StartAsync(TimeSpan deliveryTime)
    {
        var silo = await new SingleSilo(new()) { Agents = agents => agents.MaxEventDeliveryTime = deliveryTime }
            .StartAsync();
        await silo.Client.GetGrain<ISleeperGrain>(_key).SubscribeAsync();
        await silo.Client.GetGrain<ISleeperGrain>(_key).CloseAsync();
        return silo;
    }
}
