using CasPaxos.Orleans.Filters;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Streams;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Rule F11.</summary>
[Trait("Category", "Slow")]
public sealed class OutageTests : IAsyncLifetime
{
    private readonly Unreachable _cluster = new();

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_timeout_gives_a_dead_letter_only_while_all_silos_answer()
    {
        var (stream, inbox) = (_cluster.Get<int>(Strict, NewStream()), new Inbox<int>());
        inbox.Handle = number => number switch
        {
            1 => throw new FormatException(),
            2 when _cluster.IsSilent => throw new TimeoutException(),
            3 => throw new TimeoutException(),
            _ => Task.CompletedTask,
        };
        await stream.SubscribeAsync(inbox);
        _cluster.IsSilent = true;

        await stream.OnNextAsync(1);
        await HasDeadLettersAsync(1);

        // The agent tells the consumer each time that it gives a delivery up.
        await stream.OnNextAsync(2);
        await Eventually.HoldsAsync(() => Task.FromResult(inbox.Errors.Count >= 3));
        _cluster.IsSilent = false;
        await inbox.WaitForAsync(2);
        await HasDeadLettersAsync(1);

        await stream.OnNextAsync(3);
        await HasDeadLettersAsync(2);
        Assert.Equal([2], inbox.Items);
    }

    [Fact]
    public async Task An_eviction_ends_a_hanging_delivery_unless_its_consumer_is_reentrant()
    {
        var (outages, call) = (_cluster.Silo.GetRequiredService<SiloOutages>(), new TaskCompletionSource());
        var reader = _cluster.Cluster.Client.GetGrain<INumberReaderGrain>("one").GetGrainId();
        var plain = outages.WatchAsync(call.Task, TimeSpan.Zero, reader);
        var reentrant = outages.WatchAsync(call.Task, TimeSpan.Zero, GrainId.Create(StoreProbeGrain.Name, "one"));

        await outages.InterruptAsync();

        await Assert.ThrowsAsync<SiloUnavailableException>(() => plain);
        Assert.False(reentrant.IsCompleted);
    }

    [Fact]
    public async Task An_eviction_ends_a_poll_that_waits_for_events()
    {
        var outages = _cluster.Silo.GetRequiredService<SiloOutages>();
        var poll = outages.WaitForEventsAsync(new(new ManualClock()), TimeSpan.FromSeconds(2));
        Assert.False(poll.IsCompleted);

        await outages.InterruptAsync();

        await Eventually.HoldsAsync(() => Task.FromResult(poll.IsCompletedSuccessfully));
    }

    [Fact]
    public async Task An_event_becomes_a_dead_letter_if_its_failure_ends_the_subscription()
    {
        var stream = _cluster.Get<int>(Brief, NewStream());
        await stream.SubscribeAsync(new Inbox<int> { Handle = static _ => throw new TimeoutException() });
        _cluster.IsSilent = true;

        await stream.OnNextAsync(1);

        await HasDeadLettersAsync(1, Brief);
    }

    private Task<int> HasDeadLettersAsync(int count, string provider = Strict) => Eventually.ReachedAsync(
        async () => await _cluster.AdminOf(provider).ListDeadLettersAsync().CountAsync(), found => found == count);

    private sealed class Unreachable : StreamCluster, IIncomingGrainCallFilter, IOwnCallFilter
    {
        public bool IsSilent { get; set; }

        public Task Invoke(IIncomingGrainCallContext context) =>
            IsSilent && context.Grain is IStoreProbeGrain ? throw new SiloUnavailableException() : context.Invoke();

        protected override void Configure(ISiloBuilder silo)
        {
            base.Configure(silo);
            silo.AddIncomingGrainCallFilter(this);
            silo.Services.AddKeyedSingleton<IStreamFailureHandler>(Brief, new NoOpStreamDeliveryFailureHandler(true))
                .Configure<StreamPullingAgentOptions>(Brief, static one => one.MaxEventDeliveryTime /= 60);
        }
    }
}
