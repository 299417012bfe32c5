using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>The stored list of stuck consumers and the requests of operators, in virtual time.</summary>
public sealed class StuckReportTests : IDisposable
{
    private static readonly QueueName Queue = new(new("shop", "events"), 3);
    private static readonly Subscription Ada = new(StreamId.Create("orders", "ada"), Guid.NewGuid());
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly ManualClock _time = new();
    private readonly LogClient _logs = new(new MemoryLogs().Registers);

    private StuckCatalog Catalog => new(_logs);

    [Fact]
    public async Task A_consumer_is_listed_from_its_first_call_until_it_takes_an_event()
    {
        var (silo, began) = (NewSilo(), _time.GetUtcNow());
        var (episode, _) = Call(silo, 7);
        Assert.Empty(await ReportAsync(silo, Patience / 2));
        Assert.Equal("It has not answered yet.", Assert.Single(await ReportAsync(silo, Patience)).Error);

        silo.Consumers.Miss(episode, "first");
        Fail(silo, 8, "second");
        var stuck = Assert.Single(await ReportAsync(silo, Patience));
        Assert.Equal((began, 8, "second", "orders/ada"), (stuck.Since, stuck.Position, stuck.Error, stuck.Stream));

        silo.Consumers.End(episode);
        Assert.Empty(await ReportAsync(silo, TimeSpan.Zero));
    }

    [Fact]
    public async Task A_consumer_without_further_events_leaves_the_list_and_keeps_its_time_if_one_comes_soon()
    {
        var (silo, began) = (NewSilo(), _time.GetUtcNow());
        Fail(silo, 7);
        Assert.Single(await ReportAsync(silo, Patience));

        Fail(silo, 7, isOver: true);
        Assert.Empty(await ReportAsync(silo, 6 * Patience));

        Fail(silo, 8);
        Assert.Equal(began, Assert.Single(await ReportAsync(silo, TimeSpan.Zero)).Since);
    }

    [Fact]
    public async Task A_skip_counts_only_for_its_event_and_cannot_be_replaced()
    {
        var silo = NewSilo();
        await _logs.GetLog(Queue.Log).AppendAsync(MemoryLogs.Numbered(0, 10));
        Fail(silo, 7);
        var name = Assert.Single(await ReportAsync(silo, Patience)).Name;

        await Catalog.SkipAsync(name, default);
        await Assert.ThrowsAsync<InvalidOperationException>(() => Catalog.MoveAsync(name, "end", true, default));
        await ReportAsync(silo, TimeSpan.Zero);

        Assert.Equal(new ConsumerRequest(IsSkip: true, 7), Call(silo, 7).Request);
        Assert.Null(Call(silo, 8).Request);
        Assert.Null(Assert.Single(await ReportAsync(silo, TimeSpan.Zero)).Request);
    }

    [Fact]
    public async Task The_next_silo_keeps_the_time_but_not_a_request_which_a_restore_may_have_brought_back()
    {
        var (first, next, began) = (NewSilo(), NewSilo(), _time.GetUtcNow());
        await _logs.GetLog(Queue.Log).AppendAsync(MemoryLogs.Numbered(0, 10));
        Fail(first, 7);
        var name = Assert.Single(await ReportAsync(first, 10 * Patience)).Name;
        Assert.Equal(new ConsumerRequest(IsSkip: false, 10), await Catalog.MoveAsync(name, "end", true, default));

        Fail(next, 7);
        var stuck = Assert.Single(await ReportAsync(next, TimeSpan.Zero));

        Assert.Equal((name, began, null), (stuck.Name, stuck.Since, stuck.Request));
        Assert.Null(Call(next, 7).Request);
    }

    [Fact]
    public async Task Only_the_silo_that_delivers_deletes_what_another_has_left()
    {
        var (first, next) = (NewSilo(), NewSilo());
        Fail(first, 7);
        await ReportAsync(first, Patience);

        await next.ReportAsync(hasQueue: false, default);
        Assert.Single(await Catalog.ListAsync(Queue.Provider, default).ToListAsync());

        Assert.Empty(await ReportAsync(next, TimeSpan.Zero));
    }

    [Fact]
    public async Task Of_too_many_consumers_the_oldest_are_listed()
    {
        var silo = NewSilo();
        for (var index = 0; index <= StuckReporter.ListedMax; index++)
        {
            silo.Consumers.Begin(Ada with { Id = Guid.NewGuid() }, default, index, static () => false);
            _time.Advance(TimeSpan.FromMilliseconds(1));
        }

        var listed = await ReportAsync(silo, Patience);

        Assert.Equal(Enumerable.Range(0, StuckReporter.ListedMax), listed.Select(one => (int)one.Position).Order());
    }

    [Fact]
    public async Task Consumers_that_wait_for_their_class_do_not_hide_a_broken_one()
    {
        var silo = NewSilo();
        for (var index = 0; index <= StuckReporter.ListedMax; index++)
        {
            var waiting = index < StuckReporter.ListedMax ? Ada with { Id = Guid.NewGuid() } : Ada;
            silo.Consumers.Begin(waiting, default, index, static () => false, isAbsent: true);
            _time.Advance(TimeSpan.FromMilliseconds(1));
        }

        Fail(silo, StuckReporter.ListedMax, "broken");
        var listed = await ReportAsync(silo, Patience);

        Assert.Equal(StuckReporter.ListedMax, listed.Count);
        Assert.Single(listed, static one => one.Error == "broken");
    }

    public void Dispose() => _logs.Dispose();

    private static (Episode Episode, ConsumerRequest? Request) Call(
        StuckReporter silo, long index, bool isOver = false) =>
        silo.Consumers.Begin(Ada, GrainId.Create("basket", "ada"), index, () => isOver);

    private static void Fail(StuckReporter silo, long index, string error = "no", bool isOver = false) =>
        silo.Consumers.Miss(Call(silo, index, isOver).Episode, error);

    private StuckReporter NewSilo() => new(Queue, new(_time, Patience), _logs, _time, NullLogger.Instance);

    private async Task<List<StoredStuck>> ReportAsync(StuckReporter silo, TimeSpan after)
    {
        _time.Advance(after);
        await silo.ReportAsync(hasQueue: true, default);
        return await Catalog.ListAsync(Queue.Provider, default).ToListAsync();
    }
}
