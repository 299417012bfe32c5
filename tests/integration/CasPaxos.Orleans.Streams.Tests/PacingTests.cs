using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>When a queue waits for producers and consumers, by a clock that only the tests move.</summary>
public sealed class PacingTests
{
    private readonly ManualClock _time = new();

    [Fact]
    public async Task A_batch_waits_until_the_producers_of_the_last_one_have_returned()
    {
        var linger = LingerAfter(events: 3, TimeSpan.FromMilliseconds(4));
        linger.Arrive(2);
        var waiting = linger.WaitAsync();
        Assert.False(waiting.IsCompleted);

        linger.Arrive(1);

        await waiting.WaitAsync(TimeSpan.FromMinutes(1));
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(30_000, 3)]
    public async Task A_batch_waits_no_longer_than_the_last_one_took_and_never_long(int took, int delay)
    {
        var waiting = LingerAfter(events: 3, TimeSpan.FromMilliseconds(took)).WaitAsync();
        Assert.False(waiting.IsCompleted);

        _time.Advance(TimeSpan.FromMilliseconds(delay));

        await waiting.WaitAsync(TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void Slow_consumers_that_all_move_do_not_keep_the_cache_full()
    {
        var members = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);
        var registers = new RegisterClient(members, [new MemoryAcceptor()], time: _time);
        var options = new CasPaxosStreamOptions { CacheBytes = 100_000 };
        using var host = new StreamHost(new("s", "p"), options, registers, null!, NullLogger.Instance)
        {
            Cluster = "c",
            Implicit = null,
        };
        var cache = new QueueCache(host, new QueueName(host.Provider, 0), null!, null!)
        {
            CombinesBatches = false,
            ClientPatience = TimeSpan.Zero,
        };
        cache.Open(new QueueProgress(0, []));
        StreamId[] streams = [.. Enumerable.Range(0, 10).Select(static key => StreamId.Create("slow", key))];
        var cursors = Array.ConvertAll(streams, stream => cache.GetCacheCursor(stream, null));
        var records = Enumerable.Range(0, 200)
            .Select(index => new EventRecord(streams[index % 10], 1, default, new byte[1000]).Encode());
        cache.Add(new QueuePage(0, [.. records], 200), []);

        var wasFull = new List<bool>();
        for (var second = 0; second < 4; second++)
        {
            Assert.All(cursors, static cursor => cursor.MoveNextWithResult());
            cache.Sweep(isComplete: true);
            wasFull.Add(cache.IsFull);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal([true, true, true, false], wasFull);
        Assert.Equal(30, cache.Progress.Delivered);
    }

    private Linger LingerAfter(int events, TimeSpan took)
    {
        var (linger, began) = (new Linger(_time), _time.GetTimestamp());
        _time.Advance(took);
        linger.Expect(events, began);
        return linger;
    }
}
