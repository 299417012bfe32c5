using CasPaxos.Orleans.Filters;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>A subscription alone never activates a grain, and a replay needs no new event (S10).</summary>
public sealed class IdleSubscriberTests
{
    private const long BeyondEnd = 1_000_000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_grain_that_has_subscribed_and_ended_is_not_activated_without_an_event(bool beginsEarliest)
    {
        await using var silo = await StartAsync(beginsEarliest);
        await silo.PublishAsync(NewStream(), 0, 3);
        var visits = Enum.GetValues<Start>()
            .SelectMany(static start => new Visit[] { new(start), new(start) { Throws = true } }).ToList();

        foreach (var visit in visits)
        {
            Assert.Equal(visit.Throws, await Record.ExceptionAsync(visit.On(silo).CloseAsync) is not null);
        }

        await SettleAsync(silo, [.. visits.Select(static visit => visit.Stream)]);
        Assert.All(visits, static visit => Assert.Equal(1, visit.Activations));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_activation_that_fails_gets_no_replay(bool beginsEarliest)
    {
        await using var silo = await StartAsync(beginsEarliest);
        var visits = Enum.GetValues<Start>().Select(static start => new Visit(start) { Throws = true })
            .Append(new(Start.None) { Throws = true, UsesManager = true }).ToList();
        await Task.WhenAll(visits.Select(visit => silo.PublishAsync(visit.Stream, 0, 2)));
        await silo.DrainAsync();

        await Task.WhenAll(
            visits.Select(visit => Assert.ThrowsAsync<InvalidOperationException>(visit.On(silo).CloseAsync)));

        await SettleAsync(silo, [.. visits.Select(static visit => visit.Stream)]);
        Assert.All(visits, static visit => Assert.Equal(1, visit.Activations));
    }

    [Fact]
    public async Task A_subscription_of_a_failed_activation_gets_the_retained_events_with_the_next_one()
    {
        await using var silo = await StartAsync(beginsEarliest: true);
        var visit = new Visit(Start.None) { Throws = true, Resumes = true };
        await silo.PublishAsync(visit.Stream, 0, 2);
        await silo.DrainAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(visit.On(silo).CloseAsync);
        await SettleAsync(silo, visit.Stream);
        await silo.RestartAgentAsync(static () => Task.CompletedTask);

        visit.Throws = false;
        await silo.PublishAsync(visit.Stream, 2, 1);

        Assert.Equal([0, 1, 2], await visit.Inbox.WaitForAsync(2));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task It_also_gets_them_if_its_stream_stays_quiet()
    {
        await using var clock = new RunningClock();
        await using var silo = await StartAsync(beginsEarliest: true, clock);
        var visit = new Visit(Start.None) { Throws = true, Resumes = true };
        await silo.PublishAsync(visit.Stream, 0, 2);
        await silo.DrainAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(visit.On(silo).CloseAsync);

        visit.Throws = false;
        await clock.SkipAsync(Handshake.AnnouncementMax);

        Assert.Equal([0, 1], await visit.Inbox.WaitForAsync(1));
    }

    [Theory]
    [InlineData(Start.Token)]
    [InlineData(Start.Earliest)]
    [InlineData(Start.None)]
    public async Task A_grain_that_has_ended_is_activated_for_its_replay(Start start)
    {
        await using var silo = await StartAsync(beginsEarliest: start == Start.None);
        var visit = new Visit(start) { Resumes = true };
        await silo.PublishAsync(visit.Stream, 0, 2);
        await silo.DrainAsync();

        await visit.On(silo).CloseAsync();

        Assert.Equal([0, 1], await visit.Inbox.WaitForAsync(1));
    }

    [Fact]
    public async Task A_new_subscriber_does_not_activate_the_other_subscribers_of_its_stream()
    {
        await using var silo = await StartAsync();
        var (visit, inbox) = (new Visit(Start.None), new Inbox<int>());
        await silo.PublishAsync(visit.Stream, 0, 2);
        await silo.DrainAsync();
        await visit.On(silo).CloseAsync();
        await silo.RestartAgentAsync(static () => Task.CompletedTask);

        await silo.Get<int>(visit.Stream).SubscribeAsync(inbox, StreamSubscriptionStartPosition.EarliestAvailable);

        Assert.Equal([0, 1], await inbox.WaitForAsync(1));
        await SettleAsync(silo, visit.Stream);
        Assert.Equal(1, visit.Activations);
    }

    [Fact]
    public async Task A_grain_that_has_subscribed_through_the_manager_is_not_activated_without_an_event()
    {
        await using var silo = await StartAsync();
        var visit = new Visit(Start.None) { UsesManager = true };

        await visit.On(silo).CloseAsync();

        await SettleAsync(silo, visit.Stream);
        Assert.Equal(1, visit.Activations);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_start_gives_its_events_without_a_new_one(bool beginsEarliest)
    {
        await using var silo = await StartAsync(beginsEarliest);
        await Task.WhenAll(Enum.GetValues<Start>().Select(async start =>
        {
            var visit = new Visit(start);
            var replays = start is Start.Token or Start.Earliest || (start == Start.None && beginsEarliest);
            await silo.PublishAsync(visit.Stream, 0, 2);
            await silo.DrainAsync();

            await visit.On(silo).StayAsync(TimeSpan.Zero);

            await (replays ? visit.Inbox.WaitForAsync(1) : SettleAsync(silo, visit.Stream));
            await silo.PublishAsync(visit.Stream, 2, 1);
            Assert.Equal(replays ? [0, 1, 2] : [2], await visit.Inbox.WaitForAsync(2));
            Assert.Empty(visit.Inbox.Errors);
        }));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(BeyondEnd)]
    public async Task An_active_grain_hears_without_an_event_that_the_queue_lacks_its_token(long token)
    {
        var visit = new Visit(Start.Token) { Token = token };
        await using var silo = await StartTrimmedAsync(visit);

        await visit.On(silo).StayAsync(TimeSpan.Zero);

        await Eventually.HoldsAsync(() => Task.FromResult(!visit.Inbox.Errors.IsEmpty));
        await silo.PublishAsync(visit.Stream, 1, 1);
        Assert.Equal([1], await visit.Inbox.WaitForAsync(1));
        Assert.IsType<QueueCacheMissException>(Assert.Single(visit.Inbox.Errors));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(BeyondEnd)]
    public async Task A_grain_that_has_failed_or_ended_hears_of_that_only_with_its_next_event(long token)
    {
        var failed = new Visit(Start.Token) { Token = token, Throws = true };
        var ended = new Visit(Start.Token) { Token = token, Resumes = true, SubscribesAtClose = true };
        await using var silo = await StartTrimmedAsync(failed, ended);

        await Assert.ThrowsAsync<InvalidOperationException>(failed.On(silo).CloseAsync);
        await ended.On(silo).CloseAsync();

        await Task.Delay(StartAnnouncement.Stay);
        await SettleAsync(silo, failed.Stream, ended.Stream);
        Assert.Equal((1, 1), (failed.Activations, ended.Activations));
        await silo.PublishAsync(ended.Stream, 1, 1);
        Assert.Equal([1], await ended.Inbox.WaitForAsync(1));
        Assert.IsType<QueueCacheMissException>(Assert.Single(ended.Inbox.Errors));
    }

    [Fact]
    public async Task A_replay_begins_if_the_subscription_is_reported_without_its_start()
    {
        await using var silo = await new SingleSilo(new TestStore.Memory())
        {
            Silo = static builder => builder.AddOutgoingGrainCallFilter<WithoutStart>(),
        }.StartAsync();
        var visit = new Visit(Start.Token);
        await silo.PublishAsync(visit.Stream, 0, 2);
        await silo.DrainAsync();

        await visit.On(silo).StayAsync(TimeSpan.Zero);

        Assert.Equal([0, 1], await visit.Inbox.WaitForAsync(1));
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_replay_waits_for_a_grain_that_stays_busy_for_longer_than_a_delivery_may_take()
    {
        await using var silo = await new SingleSilo(new TestStore.Memory())
        {
            Agents = static agents => agents.MaxEventDeliveryTime = TimeSpan.FromSeconds(1),
        }.StartAsync();
        var visit = new Visit(Start.Token);
        await silo.PublishAsync(visit.Stream, 0, 2);
        await silo.DrainAsync();

        await visit.On(silo).StayAsync(TimeSpan.FromSeconds(5));

        Assert.Equal([0, 1], await visit.Inbox.WaitForAsync(1));
        Assert.Empty(await silo.Admin.ListDeadLettersAsync().ToListAsync());
    }

    private static Task<SingleSilo> StartAsync(bool beginsEarliest = false, TimeProvider? time = null) =>
        new SingleSilo(new(time))
        {
            Agents = agents => agents.InitialSubscriptionStartPosition = beginsEarliest
                ? StreamSubscriptionStartPosition.EarliestAvailable
                : StreamSubscriptionStartPosition.Latest,
        }.StartAsync();

    /// <summary>The stream of each visit has had one event, which the queue no longer has.</summary>
    private static async Task<SingleSilo> StartTrimmedAsync(params Visit[] visits)
    {
        var silo = await new SingleSilo(new TestStore.Memory())
        {
            Silo = static builder => builder.Services.PostConfigure<CasPaxosStreamOptions>(
                SingleSilo.Provider, static streams => streams.RetentionBytes = 4096),
        }.StartAsync();
        var logs = silo.Services.GetRequiredKeyedService<StreamHost>(SingleSilo.Provider).Logs;
        await Task.WhenAll(visits.Select(visit => silo.PublishAsync(visit.Stream, 0, 1)));
        await silo.PublishAsync(NewStream(), 0, 150);
        await silo.DrainAsync();
        await Eventually.HoldsAsync(
            async () => (await logs.ListAsync(ProviderName.AllQueues).SingleAsync()).First >= visits.Length);
        return silo;
    }

    /// <summary>Returns when the agent has had the subscribers of these streams for a while.</summary>
    private static async Task SettleAsync(SingleSilo silo, params StreamId[] streams)
    {
        var cache = Assert.Single(silo.Services.GetRequiredService<AgentCaches>().Values);
        await Eventually.HoldsAsync(
            () => Task.FromResult(Array.TrueForAll(streams, stream => cache.Peek(stream)?.Cursors.Count > 0)));
        await Task.Delay(1000);
    }

    /// <summary>The queue then gets no start, and no word that one will come.</summary>
    private sealed class WithoutStart : IOutgoingGrainCallFilter, IOwnCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context)
        {
            RequestContext.Remove("caspaxos.start");
            if (context.MethodName == nameof(IQueueGrain.SubscribedAsync))
            {
                context.Request.SetArgument(1, null!);
            }

            return context.Invoke();
        }
    }
}
