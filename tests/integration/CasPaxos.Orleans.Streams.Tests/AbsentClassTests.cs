using System.Collections.Concurrent;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.DurableJobs;
using Orleans.Metadata;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streams.Tests;

public interface IChoreGrain : IGrainWithStringKey;

/// <summary>The only silo with a grain class is away for a while, and the work for that class waits (F15).</summary>
public sealed class AbsentClassTests
{
    private const int Absent = 4847;
    private const string Reader = "numberreader";

    private readonly TestStore.Memory _store = new();
    private readonly StreamId _stream = StreamId.Create(NumberReaderGrain.Namespace, $"{Guid.NewGuid():N}");
    private readonly GrainId _chore = GrainId.Create("chore", $"{Guid.NewGuid():N}");
    private Action<ISiloBuilder> _add = static _ => { };

    private Inbox<int> Inbox => NumberReaderGrain.InboxOf(_stream);

    [Fact]
    public async Task Events_wait_for_an_implicit_subscriber_whose_only_silo_restarts()
    {
        await using var node = await StartNodeAsync();
        await using (await StartWorkerAsync(node))
        {
            await node.PublishAsync(_stream, 0, 2);
            await Inbox.WaitForAsync(1);
        }

        var fresh = StreamId.Create(NumberReaderGrain.Namespace, $"{Guid.NewGuid():N}");
        await node.PublishAsync(_stream, 2, 3);
        await node.PublishAsync(fresh, 0, 3);
        await node.WaitForLogAsync(Absent);
        await using var worker = await StartWorkerAsync(node);

        Assert.Equal([0, 1, 2, 3, 4], (await Inbox.WaitForAsync(4)).Distinct());
        Assert.Equal([0, 1, 2], (await NumberReaderGrain.InboxOf(fresh).WaitForAsync(2)).Distinct());
        Assert.Empty(await node.Admin.ListDeadLettersAsync().ToListAsync());
    }

    [Fact]
    public async Task A_silo_that_has_never_seen_the_class_keeps_its_events_too()
    {
        await using var node = await StartAfterWorkerAsync();

        await node.PublishAsync(_stream, 0, 3);
        await node.WaitForLogAsync(Absent);
        await using var worker = await StartWorkerAsync(node);

        Assert.Equal([0, 1, 2], (await Inbox.WaitForAsync(2)).Distinct());
    }

    [Fact]
    public async Task A_new_class_gets_the_events_of_a_stream_that_had_no_subscriber()
    {
        await using var node = await StartNodeAsync();
        await node.PublishAsync(_stream, 0, 1);
        await node.DrainAsync();

        // Without the provider's agents, so that the queue stays where it is.
        await using var worker = await StartWorkerAsync(node, readsQueues: false);
        await Eventually.HoldsAsync(
            () => Task.FromResult(Array.Exists(KnownOn(node).Classes, static one => $"{one.GrainType}" == Reader)));
        await node.PublishAsync(_stream, 1, 1);

        Assert.Contains(1, await Inbox.WaitForAsync(1));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Eleven_thousand_waiting_streams_do_not_count_against_the_producer_of_another()
    {
        _add = static silo => silo.AddCasPaxosStreams(
            SingleSilo.Provider,
            static streams => streams.BacklogBytesMax = 2 << 20,
            static orleans => orleans.ConfigureStreamPubSub(StreamPubSubType.ImplicitOnly));
        await using var node = await StartAfterWorkerAsync();
        var cache = Assert.Single(node.Services.GetRequiredService<AgentCaches>().Values);
        await Parallel.ForAsync(0, 11_000, new ParallelOptions { MaxDegreeOfParallelism = 200 }, async (number, _) =>
            await node.PublishAsync(StreamId.Create(NumberReaderGrain.Namespace, $"{_chore.Key}{number}"), 0, 1));
        var healthy = node.Get<byte[]>(StreamCluster.NewStream());

        for (var count = 0; count < 5; count++)
        {
            await Eventually.HoldsAsync(async () => (await cache.Queue.GetProgressAsync()).Passed >= 11_000 + count);
            await healthy.OnNextAsync(new byte[1 << 20]);
        }

        Assert.Equal(11_005, Assert.Single(await node.Admin.GetQueuesAsync()).Lag);
    }

    [Fact]
    public async Task An_operator_sees_the_waiting_streams_and_can_skip_or_drop_their_events()
    {
        await using var node = await StartAfterWorkerAsync();
        var filter = node.Services.GetServices<IOutgoingGrainCallFilter>().OfType<ConsumerFilter>().Single();
        (filter.AbsenceMax, filter.Patience) = (TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
        var dropped = StreamCluster.NewStream(NumberReaderGrain.Namespace);
        await node.PublishAsync(_stream, 0, 3);
        await node.PublishAsync(dropped, 0, 3);
        var stuck = await Eventually.ReachedAsync(
            () => node.Admin.ListStuckConsumersAsync().OrderBy(static one => one.Position).ToListAsync().AsTask(),
            static all => all.Count == 2);
        Assert.All(stuck, static one => Assert.Contains("No running silo has", one.Error, StringComparison.Ordinal));

        Assert.True(await node.Admin.SkipAsync(stuck[0].Id));
        Assert.True(await node.Admin.MoveAsync(stuck[1].Id, position: null));
        await Eventually.HoldsAsync(
            async () => await node.Admin.ListStuckConsumersAsync().ToListAsync() is [{ Position: 1 }]);
        await using var worker = await StartWorkerAsync(node, readsQueues: false);
        await node.PublishAsync(dropped, 3, 1);

        Assert.Equal([1, 2], await Inbox.WaitForAsync(2));
        Assert.Equal([3], await NumberReaderGrain.InboxOf(dropped).WaitForAsync(3));
        Assert.Equal($"{_stream}", Assert.Single(await node.Admin.ListDeadLettersAsync().ToListAsync()).Stream);
        await Eventually.HoldsAsync(async () => !await node.Admin.ListStuckConsumersAsync().AnyAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Events_are_kept_for_a_class_that_has_been_away_for_a_year()
    {
        var clock = new ManualClock();
        _add = silo => silo.Services.AddSingleton(
            services => new GrainPresence(services.GetRequiredService<IClusterManifestProvider>(), clock));
        await using var node = await StartAfterWorkerAsync();
        await node.PublishAsync(_stream, 0, 1);
        await node.WaitForLogAsync(Absent);
        clock.Advance(TimeSpan.FromDays(365));
        await Task.Delay(TimeSpan.FromSeconds(11)); // The silo compares its list with the stored one meanwhile.

        await node.PublishAsync(StreamCluster.NewStream(NumberReaderGrain.Namespace), 0, 1);
        await node.DrainAsync();

        Assert.Equal(2, await node.Admin.ListDeadLettersAsync().CountAsync());
    }

    [Fact]
    public async Task Events_become_dead_letters_if_the_class_stays_away()
    {
        await using var node = await StartAfterWorkerAsync();
        await node.PublishAsync(_stream, 0, 3);
        await node.WaitForLogAsync(Absent);
        Assert.Equal(3, Assert.Single(await node.Admin.GetQueuesAsync()).Lag);

        node.Services.GetRequiredService<GrainPresence>().Patience = TimeSpan.Zero;
        await node.DrainAsync();

        var letters = await node.Admin.ListDeadLettersAsync().ToListAsync();
        Assert.Equal(3, letters.Count);
        Assert.All(letters, static one => Assert.Contains("No running silo has", one.Error, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_removed_class_is_forgotten_by_an_operator()
    {
        await using var node = await StartAfterWorkerAsync();
        var host = node.Services.GetRequiredKeyedService<StreamHost>(SingleSilo.Provider);
        var list = host.Logs.GetLog(host.Provider.SubscriberLog);
        await node.PublishAsync(_stream, 0, 3);
        await node.WaitForLogAsync(Absent);

        await list.DeleteAsync();
        await node.DrainAsync();

        Assert.Empty(await node.Admin.ListDeadLettersAsync().ToListAsync());
        await Eventually.HoldsAsync(async () => await list.GetStateAsync() is { } state
            && !state.Metadata.ContainsKey(Reader));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task A_job_uses_up_no_retry_while_its_class_is_away(bool restarts)
    {
        _add = static silo => silo.UseCasPaxosDurableJobs().Configure<DurableJobsOptions>(static jobs =>
            jobs.ShouldRetry = static (attempt, _) => attempt.DequeueCount > 1 ? null : DateTimeOffset.UtcNow);
        await using var node = await StartNodeAsync();

        await node.Services.GetRequiredService<ILocalDurableJobManager>().ScheduleJobAsync(
            new() { Target = _chore, JobName = "fails once", DueTime = DateTimeOffset.UtcNow }, default);
        await Task.Delay(TimeSpan.FromSeconds(4)); // Orleans tries it meanwhile.
        await (restarts ? node.DisposeAsync() : ValueTask.CompletedTask);
        await using var worker =
            await (restarts ? new SingleSilo(_store) { Silo = _add }.StartAsync() : StartWorkerAsync(node));

        await Eventually.ReachedAsync(() => Task.FromResult(ChoreGrain.CallsOf(_chore)), static calls => calls >= 2);
    }

    [Fact]
    public async Task A_job_is_given_up_if_its_class_stays_away()
    {
        _add = static silo => silo.UseCasPaxosDurableJobs()
            .Configure<DurableJobsOptions>(static jobs => jobs.ShouldRetry = static (_, _) => null);
        await using var node = await StartNodeAsync();
        await node.Services.GetRequiredService<ILocalDurableJobManager>().ScheduleJobAsync(
            new() { Target = _chore, JobName = "never runs", DueTime = DateTimeOffset.UtcNow }, default);
        await node.WaitForLogAsync(4968);
        Assert.DoesNotContain(4961, node.Logged.Ids);

        node.Services.GetRequiredService<GrainPresence>().Patience = TimeSpan.Zero;

        await node.WaitForLogAsync(4961);
    }

    private static KnownSubscribers KnownOn(SingleSilo silo) =>
        silo.Services.GetRequiredKeyedService<KnownSubscribers>(SingleSilo.Provider);

    private async Task<SingleSilo> StartAfterWorkerAsync()
    {
        await (await new SingleSilo(_store).StartAsync()).DisposeAsync();
        return await StartNodeAsync();
    }

    private Task<SingleSilo> StartNodeAsync() => new SingleSilo(_store)
    {
        Silo = silo => _add(silo.ConfigureServices(static services => services.PostConfigure<GrainTypeOptions>(
            static grains => grains.Classes.ExceptWith([typeof(NumberReaderGrain), typeof(ChoreGrain)])))),
    }.StartAsync();

    private Task<SingleSilo> StartWorkerAsync(SingleSilo node, bool readsQueues = true) => new SingleSilo(_store)
    {
        Primary = node,
        Silo = silo => _add(readsQueues ? silo : silo.ConfigureServices(
            static services => services.AddSingleton<IGrainPropertiesProvider, NoQueues>())),
    }.StartAsync();

    private sealed class NoQueues : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
            properties.Remove(QueueMap.Label.KeyOf(SingleSilo.Provider));
    }
}

/// <summary>Counts its jobs and ticks. Its first job fails. A broken one counts its failed activations.</summary>
[GrainType("chore")]
public sealed class ChoreGrain : Grain, IChoreGrain, IDurableJobHandler, IRemindable
{
    private static readonly ConcurrentDictionary<GrainId, int> Calls = [];

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        this.GetPrimaryKeyString().StartsWith("broken", StringComparison.Ordinal)
            ? throw new InvalidOperationException($"Activation {Count()} has failed.")
            : Task.CompletedTask;

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        Count() > 1 ? Task.CompletedTask : throw new InvalidOperationException("Not yet.");

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.FromResult(Count());

    internal static int CallsOf(GrainId grain) => Calls.GetValueOrDefault(grain);

    private int Count() => Calls.AddOrUpdate(this.GetGrainId(), 1, static (_, calls) => calls + 1);
}
