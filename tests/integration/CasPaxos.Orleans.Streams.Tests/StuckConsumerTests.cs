using System.Collections.Concurrent;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Providers;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Skips and moves with Orleans' real agents and consumers.</summary>
public sealed class StuckConsumerTests(StuckCluster cluster) : IClassFixture<StuckCluster>
{
    [Theory]
    [InlineData(StuckCluster.Plain)]
    [InlineData(StuckCluster.Combined)]
    public async Task A_skip_makes_a_dead_letter_and_costs_no_other_subscriber_an_event(string provider)
    {
        var (stream, admin) = (cluster.NewStream(provider, "plain"), cluster.AdminOf(provider));
        var (broken, healthy) = (new Inbox<int> { Handle = FailAt(1) }, new Inbox<int>());
        await stream.SubscribeAsync(broken);
        await stream.SubscribeAsync(healthy);
        await stream.OnNextAsync(0);
        await broken.WaitForAsync(0);
        await stream.OnNextAsync(1);
        var stuck = await FindAsync(admin, stream, "1 is bad");
        await stream.OnNextAsync(2);

        Assert.True(await admin.SkipAsync(stuck.Id));
        await broken.WaitForAsync(2);
        await stream.OnNextAsync(3);

        Assert.Equal([0, 2, 3], await broken.WaitForAsync(3));
        Assert.Equal([0, 1, 2, 3], await healthy.WaitForAsync(3));
        Assert.Empty(broken.Errors);
        Assert.Equal(healthy.TokenOf(1).SequenceNumber, stuck.Position);
        var letter = await admin.ListDeadLettersAsync().SingleAsync(one => one.Stream == stuck.Stream);
        Assert.Equal("Skipped by an operator. FormatException: 1 is bad", letter.Error);
        Assert.Equal([1], await admin.ReadDeadLetterAsync(letter.Id));
        await Eventually.HoldsAsync(async () => !await admin.ListStuckConsumersAsync().AnyAsync());
        Assert.False(await admin.SkipAsync(stuck.Id));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_report_that_an_import_has_brought_back_leaves_the_list_of_an_idle_queue()
    {
        var host = cluster.Silo.Services.GetRequiredKeyedService<StreamHost>(StuckCluster.Plain);
        var log = host.Logs.GetLog(StuckName.Of(new(host.Provider, 0), "orders/ada", Guid.NewGuid()).Log);

        await log.CreateAsync(StoredStuck.Describe("former", "orders/ada", "ada", 0, DateTimeOffset.UtcNow, "mended"));

        await Eventually.HoldsAsync(async () => await log.GetStateAsync() is null);
    }

    [Fact]
    public async Task A_move_back_repeats_delivered_events_once()
    {
        var stream = cluster.NewStream(StuckCluster.Plain, "plain");
        var (admin, inbox) = (cluster.AdminOf(StuckCluster.Plain), new Inbox<int>());
        inbox.Handle = number => inbox.Items.Count == 3 ? FailAt(3)(number) : Task.CompletedTask;
        await stream.SubscribeAsync(inbox);
        await Task.WhenAll([.. Enumerable.Range(0, 5).Select(number => stream.OnNextAsync(number))]);
        var stuck = await FindAsync(admin, stream, "3 is bad");

        await Assert.ThrowsAsync<ArgumentException>(() => admin.MoveAsync(stuck.Id, stuck.Position + 100));
        Assert.True(await admin.MoveAsync(stuck.Id, inbox.TokenOf(1).SequenceNumber));

        Assert.Equal([0, 1, 2, 1, 2, 3, 4], await inbox.WaitForAsync(4));
    }

    [Fact]
    public async Task A_move_to_the_end_frees_the_backlog_of_a_grain_that_cannot_activate()
    {
        var stream = cluster.NewStream(StuckCluster.Plain, FrailGrain.Namespace);
        var (admin, key) = (cluster.AdminOf(StuckCluster.Plain), stream.StreamId.GetKeyAsString());
        await stream.OnNextAsync(0);
        await FrailGrain.Inbox.WaitForAsync(0);
        await cluster.Silo.Client.GetGrain<IFrailGrain>(key).BreakAsync();
        await Task.WhenAll([.. Enumerable.Range(1, 5).Select(number => stream.OnNextAsync(number))]);
        var stuck = await FindAsync(admin, stream, "The database is gone.");

        Assert.True(await admin.MoveAsync(stuck.Id, position: null));
        await Eventually.HoldsAsync(async () => await admin.GetQueuesAsync() is [{ Lag: 0 }]);
        FrailGrain.Broken.Clear();
        await stream.OnNextAsync(6);

        Assert.Equal($"frail/{key}", stuck.Consumer);
        Assert.Equal([0, 6], await FrailGrain.Inbox.WaitForAsync(6));
        Assert.False(await admin.ListDeadLettersAsync().AnyAsync(one => one.Stream == stuck.Stream));
    }

    private static Func<int, Task> FailAt(int bad) =>
        number => number == bad ? throw new FormatException($"{number} is bad") : Task.CompletedTask;

    private static async Task<StuckConsumer> FindAsync(StreamAdmin admin, IAsyncStream<int> stream, string error) =>
        (await Eventually.ReachedAsync(
            async () => await admin.ListStuckConsumersAsync()
                .Where(one => one.Stream == $"{stream.StreamId}").OrderBy(one => one.Since).FirstOrDefaultAsync(),
            stuck => stuck?.Error.Contains(error, StringComparison.Ordinal) == true))!;
}

/// <summary>A silo that retries often and does not give up, and finds stuck consumers at once.</summary>
public sealed class StuckCluster : IAsyncLifetime
{
    public const string Plain = "plain";
    public const string Combined = "combined";

    private readonly TestScope _scope = new();

    public TestSilo Silo { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Silo = await _scope.StartSiloAsync(static silo => Add(Add(silo, Plain, 1), Combined, 4));
        Silo.Services.GetServices<IOutgoingGrainCallFilter>().OfType<ConsumerFilter>().Single().Patience = default;
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    public StreamAdmin AdminOf(string provider) => Silo.Services.GetRequiredKeyedService<StreamAdmin>(provider);

    public IAsyncStream<int> NewStream(string provider, string space) =>
        Silo.Client.GetStreamProvider(provider).GetStream<int>(space, Guid.NewGuid());

    private static ISiloBuilder Add(ISiloBuilder silo, string provider, int batches) =>
        silo.AddCasPaxosStreams(provider, static streams => streams.Queues = 1, orleans =>
        {
            orleans.ConfigureBackoffProvider(static (_, _) => (IMessageDeliveryBackoffProvider)new ShortBackoff());
            orleans.ConfigurePullingAgent(agents => agents.Configure(options =>
                (options.MaxEventDeliveryTime, options.BatchContainerBatchSize) = (TimeSpan.FromHours(1), batches)));
        });

    private sealed class ShortBackoff : IMessageDeliveryBackoffProvider
    {
        public TimeSpan Next(int attempt) => TimeSpan.FromMilliseconds(100);
    }
}

public interface IFrailGrain : IGrainWithStringKey
{
    /// <summary>Deactivates, and fails to activate again.</summary>
    Task BreakAsync();
}

[ImplicitStreamSubscription(Namespace)]
public sealed class FrailGrain : Grain, IFrailGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "frail";

    internal static ConcurrentBag<string> Broken { get; } = [];

    internal static Inbox<int> Inbox { get; } = new();

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        Broken.Contains(this.GetPrimaryKeyString())
            ? throw new IOException("The database is gone.")
            : Task.CompletedTask;

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<int>().ResumeAsync(Inbox);

    public Task BreakAsync()
    {
        Broken.Add(this.GetPrimaryKeyString());
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}
