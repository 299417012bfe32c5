using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;
using Orleans.Streams;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>A provider of one queue restarts with more. Its test stream then moves to the last queue.</summary>
public sealed class GrowthTests
{
    private readonly TestStore.Memory _store = new();
    private readonly StreamId _moving = Enumerable.Range(0, 1000)
        .Select(static _ => NewStream(NumberReaderGrain.Namespace))
        .First(static stream => EventRecord.QueueOf(stream, 4) == 3);

    private Inbox<int> Reader => NumberReaderGrain.InboxOf(_moving);

    [Fact]
    public async Task A_token_from_before_two_growths_replays_its_stream_and_tokens_keep_rising()
    {
        foreach (var (first, queues) in new[] { (0, 1), (3, 2) })
        {
            await using var earlier = await StartAsync(queues);
            await earlier.PublishAsync(_moving, first, 3);
            await Reader.WaitForAsync(first + 2);
        }

        await using var silo = await StartAsync(4);
        await silo.PublishAsync(_moving, 6, 3);
        var (resumed, earliest) = (new Inbox<int>(), new Inbox<int>());
        await silo.Get<int>(_moving).SubscribeAsync(resumed, Reader.TokenOf(1));
        await silo.Get<int>(_moving).SubscribeAsync(earliest, StreamSubscriptionStartPosition.EarliestAvailable);

        Assert.Equal(Enumerable.Range(1, 8), (await resumed.WaitForAsync(8)).Distinct());
        Assert.Equal(Enumerable.Range(0, 9), (await earliest.WaitForAsync(8)).Distinct());
        Assert.Equal(Enumerable.Range(0, 9), (await Reader.WaitForAsync(8)).Distinct());
        Assert.Empty(resumed.Errors.Concat(earliest.Errors).Concat(Reader.Errors));
        Assert.All(Enumerable.Range(0, 8), n => Assert.True(Reader.TokenOf(n).CompareTo(Reader.TokenOf(n + 1)) < 0));
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_stuck_consumer_moves_with_its_backlog_and_can_be_skipped_there()
    {
        Reader.Handle = static number => number == 0 ? throw new FormatException("Never.") : Task.CompletedTask;
        await using (var earlier = await StartAsync(1))
        {
            await earlier.PublishAsync(_moving, 0, 3);
        }

        await using var silo = await StartAsync(4);
        await silo.PublishAsync(_moving, 3, 2);
        var stuck = await Eventually.ReachedAsync(
            async () => await silo.Admin.ListStuckConsumersAsync().ToListAsync(),
            static all => all is [var one] && one.Id.StartsWith("3-", StringComparison.Ordinal));
        Assert.Empty(Reader.Items);
        Assert.True(await silo.Admin.SkipAsync(stuck[0].Id));

        Assert.Equal([1, 2, 3, 4], (await Reader.WaitForAsync(4)).Distinct());
        Assert.Equal("3-0", (await silo.Admin.ListDeadLettersAsync().SingleAsync()).Id);
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_dead_letter_from_before_a_growth_is_resent_through_the_new_queue()
    {
        Reader.Handle = static _ => throw new FormatException("Not yet.");
        await using (var earlier = await StartAsync(1, patience: TimeSpan.FromSeconds(1)))
        {
            await earlier.PublishAsync(_moving, 0, 1);
            await earlier.WaitForLogAsync(4840);
            await earlier.DrainAsync();
        }

        Reader.Handle = static _ => Task.CompletedTask;
        await using var silo = await StartAsync(4);
        Assert.True(await silo.Admin.ResendAsync("0-0"));

        Assert.Equal([0], (await Reader.WaitForAsync(0)).Distinct());
        await Eventually.HoldsAsync(async () => !await silo.Admin.ListDeadLettersAsync().AnyAsync());
    }

    [Theory, Trait("Category", "Slow"), InlineData(false), InlineData(true)]
    public async Task A_backup_from_before_a_growth_brings_its_undelivered_events_to_the_new_queue(bool whileRunning)
    {
        Undo undo;
        Reader.Handle = static _ => throw new FormatException("Not yet.");
        await using (var earlier = await StartAsync(1))
        {
            await earlier.PublishAsync(_moving, 0, 2);
            undo = await Undo.PrepareAsync(_store.Connect(), "orleans/streams/");
        }

        Reader.Handle = static _ => Task.CompletedTask;
        await using var grown = await StartAsync(4);
        await grown.PublishAsync(_moving, 2, 2);
        await Reader.WaitForAsync(3);
        await Eventually.HoldsAsync(async () => (await grown.Admin.GetQueuesAsync()).All(static one => one.Lag == 0));
        await (whileRunning ? ValueTask.CompletedTask : grown.DisposeAsync());
        var before = Reader.Items.Count;
        await undo.ImportAsync();
        await using var silo = whileRunning ? grown : await StartAsync(4);
        await (whileRunning
            ? Eventually.HoldsAsync(() => Task.FromResult(Reader.Items.Skip(before).Contains(1)))
            : Task.CompletedTask);
        await silo.PublishAsync(_moving, 4, 2);

        Assert.Equal([0, 1, 4, 5], (await Reader.WaitForAsync(5)).Skip(before).Distinct());
    }

    [Fact, Trait("Category", "Slow")]
    public async Task A_token_whose_event_the_parent_has_deleted_is_refused()
    {
        await using (var earlier = await StartAsync(1))
        {
            await earlier.PublishAsync(_moving, 0, 2);
            await Reader.WaitForAsync(1);
        }

        await using (await StartAsync(4))
        {
        }

        await using var silo = await StartAsync(4, retention: 0);
        await Eventually.HoldsAsync(async () => (await silo.Admin.GetQueuesAsync())[0].RetainedBytes == 0);
        var late = new Inbox<int>();
        await silo.Get<int>(_moving).SubscribeAsync(late, Reader.TokenOf(0));
        await Eventually.HoldsAsync(() => Task.FromResult(!late.Errors.IsEmpty));
        await silo.PublishAsync(_moving, 2, 1);

        Assert.Equal([2], (await late.WaitForAsync(2)).Distinct());
        Assert.Contains("no longer retained", late.Errors.First().Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(4, 4, null)]
    [InlineData(4, 12, null)]
    [InlineData(4, 2, "has 4 queues, but Queues is 2. The number cannot fall")]
    [InlineData(4, 6, "only to a multiple of 4, up to 256, because each queue is split evenly. Set it to a number")]
    [InlineData(100, 250, "such as 100, 200.")]
    public void The_number_of_queues_can_only_rise_to_a_multiple(int stored, int wanted, string? problem)
    {
        var found = SplitRules.FindProblem("events", stored, wanted);

        Assert.Equal(problem is null, found is null);
        Assert.Contains(problem ?? "", found ?? "", StringComparison.Ordinal);
    }

    private async Task<SingleSilo> StartAsync(int queues, TimeSpan? patience = null, long retention = 1 << 20)
    {
        var silo = await new SingleSilo(_store)
        {
            Options = options => (options.Queues, options.RetentionBytes) = (queues, retention),
            Agents = agents => agents.MaxEventDeliveryTime = patience ?? TimeSpan.FromHours(1),
        }.StartAsync();
        await Eventually.HoldsAsync(async () => (await silo.Admin.GetQueuesAsync()).Count == queues);
        return silo;
    }
}
