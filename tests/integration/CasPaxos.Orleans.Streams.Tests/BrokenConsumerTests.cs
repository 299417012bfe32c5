using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>What consumers that throw, hang or cannot activate cost the other streams of their queue.</summary>
public sealed class BrokenConsumerTests
{
    private readonly string _test = $"{Guid.NewGuid():N}"[..8];
    private readonly StreamId _healthy = StreamCluster.NewStream(NumberReaderGrain.Namespace);
    private readonly TaskCompletionSource _repair = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TestStore.Memory _store = new();

    public BrokenConsumerTests() => BrokenReaderGrain.Repairs[_test] = _repair.Task;

    [Fact, Trait("Category", "Slow"), Trait("Category", "Timing")]
    public async Task A_hundred_broken_consumers_cause_no_refusal_delay_or_repeat_on_a_healthy_stream()
    {
        await using var silo = await StartAsync(static options => options.BacklogBytesMax = 64 * 1024);
        var (inbox, waits) = (NumberReaderGrain.InboxOf(_healthy), new List<TimeSpan>());
        for (var number = 0; number < 100; number++)
        {
            await silo.PublishAsync(Broken(number), 0, 1);
            var clock = Stopwatch.StartNew();
            await silo.Get<object>(_healthy).OnNextBatchAsync([number, new byte[2000]]);
            await inbox.WaitForAsync(number);
            waits.Add(clock.Elapsed);
        }

        await Eventually.HoldsAsync(async () => (await ReadProgressAsync()).Passed == 200);
        await silo.RestartAgentAsync(between: async () =>
        {
            // The consumer forgets its token, so that only the queue can prevent repeats.
            await silo.Client.GetGrain<IManagementGrain>(0).ForceActivationCollection(TimeSpan.Zero);
            _repair.SetResult();
        });
        await silo.Get<object>(_healthy).OnNextAsync(100);

        Assert.Equal(Enumerable.Range(0, 101), await inbox.WaitForAsync(100));
        await silo.DrainAsync();
        Assert.Equal(100, BrokenReaderGrain.Served.Keys.Count(key => key.StartsWith(_test, StringComparison.Ordinal)));
        Timing.RequireBelow(waits.Order().ElementAt(98), TimeSpan.FromSeconds(3), "the p99 of a healthy stream");
    }

    [Fact]
    public async Task A_stream_that_is_behind_is_refused_alone_until_it_holds_too_much()
    {
        await using var clock = new RunningClock();
        _store = new(clock);
        await using var silo = await StartAsync(
            static options => (options.BacklogBytesMax, options.HeldBytesMax) = (10_000, 20_000));
        var (broken, healthy) = (silo.Get<object>(Broken(0)), silo.Get<object>(_healthy));
        await broken.OnNextBatchAsync([0, new byte[6000]]);
        await PassAsync(1);

        var alone = await Assert.ThrowsAsync<StreamQueueFullException>(() => broken.OnNextAsync(new byte[6000]));
        await healthy.OnNextAsync(new byte[6000]);
        await PassAsync(2);
        await healthy.OnNextAsync(new byte[6000]);
        await PassAsync(3);
        var all = await Assert.ThrowsAsync<StreamQueueFullException>(() => healthy.OnNextAsync(new byte[6000]));

        Assert.Contains("BacklogBytesMax", alone.Message, StringComparison.Ordinal);
        Assert.Contains("HeldBytesMax", all.Message, StringComparison.Ordinal);
        _repair.SetResult();

        Task PassAsync(long index) =>
            clock.HurryAsync(Eventually.HoldsAsync(async () => (await ReadProgressAsync()).Passed == index));
    }

    [Fact, Trait("Category", "Slow")]
    public async Task Each_event_of_a_grain_that_cannot_activate_becomes_a_dead_letter()
    {
        await using var silo = await new SingleSilo(_store)
        {
            Agents = static agents => agents.MaxEventDeliveryTime = TimeSpan.FromSeconds(1),
        }.StartAsync();

        await silo.PublishAsync(Broken(1), 0, 2);
        await silo.DrainAsync();

        var letters = await silo.Admin.ListDeadLettersAsync().ToListAsync();
        Assert.Equal(2, letters.Count);
        Assert.Equal([0], await silo.Admin.ReadDeadLetterAsync(letters[0].Id));
        Assert.Equal([1], await silo.Admin.ReadDeadLetterAsync(letters[1].Id));
    }

    private StreamId Broken(int number) => StreamId.Create(BrokenReaderGrain.Namespace, $"{_test}-{number}");

    private Task<SingleSilo> StartAsync(Action<CasPaxosStreamOptions> options) => new SingleSilo(_store)
    {
        Options = options,
        Agents = static agents => agents.MaxEventDeliveryTime = TimeSpan.FromMinutes(10),
    }.StartAsync();

    private async Task<QueueProgress> ReadProgressAsync()
    {
        await using var logs = new LogClient(_store.Connect());
        return StoredProgress.Read(await new StreamCatalog(logs).ListQueuesAsync(null, default).SingleAsync());
    }
}

public interface IBrokenReaderGrain : IGrainWithStringKey;

/// <summary>By its number, it throws at each event, cannot activate, or takes long to fail its activation.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class BrokenReaderGrain : Grain, IBrokenReaderGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "broken-readers";

    /// <summary>The grains of a test work once its task has completed.</summary>
    public static ConcurrentDictionary<string, Task> Repairs { get; } = [];

    public static ConcurrentDictionary<string, bool> Served { get; } = [];

    private string Key => this.GetPrimaryKeyString();

    private Task Repair => Repairs[Key.Split('-')[0]];

    public override Task OnActivateAsync(CancellationToken cancellationToken) => (Key[^1] % 3) switch
    {
        1 => Repair.WaitAsync(TimeSpan.Zero, cancellationToken),
        2 => Repair.WaitAsync(TimeSpan.FromSeconds(4), cancellationToken),
        _ => Task.CompletedTask,
    };

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(
        (_, _) => Repair.IsCompleted ? Task.FromResult(Served[Key] = true) : throw new FormatException("Broken."));
}
