using CasPaxos.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Reading;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>A file shrinks without a stall of its writer, and of a quorum (rule D8).</summary>
public sealed class ColdShrinkTests
{
    private const int DataBytes = 16 * 1024 * 1024;

    [Fact]
    public Task The_writer_finds_its_pages_cached_when_the_older_rows_are_gone() =>
        AssertFetchedAheadAsync(valueBytes: 1_000, isScattered: false);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(1_000)]
    [InlineData(10_000)]
    public Task So_it_does_when_scattered_rows_are_gone(int valueBytes) =>
        AssertFetchedAheadAsync(valueBytes, isScattered: true);

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void Replicas_take_turns_although_their_clocks_differ_by_a_second(int replicas)
    {
        var configuration = Configuration.Majority(
            Guid.NewGuid(), epoch: 1, Enumerable.Range(0, replicas).Select(static _ => Guid.NewGuid()));
        var all = configuration.Incarnations.Select(one => ShrinkTurns.Of(configuration, one)).ToList();

        for (var tenths = 0; tenths < 1000; tenths++)
        {
            var now = DateTimeOffset.UnixEpoch.AddMilliseconds(100 * tenths);
            var waits = all.Select((turns, slot) => turns.FindWait(now.AddSeconds(slot % 2)));

            Assert.InRange(waits.Count(static wait => wait == TimeSpan.Zero), 0, 1);
            Assert.All(all, turns => Assert.Equal(TimeSpan.Zero, turns.FindWait(now + turns.FindWait(now))));
        }
    }

    [Fact]
    public void A_store_without_other_replicas_never_waits()
    {
        var alone = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);
        ShrinkTurns[] all =
        [
            ShrinkTurns.Of(alone, alone.Incarnations[0]), ShrinkTurns.Of(alone, Guid.NewGuid()),
            ShrinkTurns.Of(configuration: null, Guid.NewGuid()),
        ];

        Assert.All(
            from turns in all from second in Enumerable.Range(0, 30)
            select turns.FindWait(DateTimeOffset.UnixEpoch.AddSeconds(second)),
            static wait => Assert.Equal(TimeSpan.Zero, wait));
    }

    [Fact]
    public void A_long_sync_shortens_the_next_ones_although_its_checkpoint_was_less_than_a_portion()
    {
        var pace = new CheckpointPace();
        for (var page = 0; page < 10_000; page++)
        {
            if (pace.Add())
            {
                pace.Synced(TimeSpan.FromMilliseconds(1));
            }
        }

        Assert.False(pace.IsSlow);
        pace.Synced(TimeSpan.FromSeconds(2));

        Assert.True(pace.IsSlow);
    }

    [Fact]
    public void The_read_ahead_ends_whatever_bytes_it_gets()
    {
        for (var seed = 0; seed < 2000; seed++)
        {
            var (random, reads) = (new Random(seed), 0);

            var pages = new VacuumReadAhead((_, page) =>
            {
                Assert.True(++reads < 10_000);
                page.Clear();
                for (var i = 0; i < page.Length; i++)
                {
                    // Mostly small numbers of four bytes, which pass for pages of the file.
                    page[i] = (byte)(i % 4 == 3 || seed % 50 == 0 ? random.Next(256) : i < 4 ? random.Next(14) : 0);
                }
            }).Run();

            Assert.InRange(pages, 1, 256);
        }
    }

    private static async Task AssertFetchedAheadAsync(int valueBytes, bool isScattered)
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { Files = files, ShrinksByItself = false }, inMemory: true);
        var (rows, random) = (DataBytes / valueBytes, new Random(1));
        var (numbers, row) = (Enumerable.Range(0, rows).ToList(), new AcceptorRow(B(1), B(1), new byte[valueBytes]));
        await WriteAsync(stores, numbers, row);
        await WriteAsync(stores, numbers.FindAll(i => (isScattered ? random.Next(rows) : i) < 0.6 * rows), row: null);
        await stores.ReopenAsync(static usual => usual with { IsCold = true, CacheBytes = 1 << 20 });
        var (store, full) = (await stores.OpenedAsync(), new FileInfo(stores.Options[0].Path).Length);
        var (cached, misses) = (new HashSet<long>(), 0);
        files.Fail = step =>
        {
            lock (cached)
            {
                var isNew = step.File == FileKind.Main && cached.Add(step.Offset);
                misses += isNew && step.Kind == StepKind.Read && Thread.CurrentThread.Name == "CasPaxos store" ? 1 : 0;
                return null;
            }
        };

        await store.Shrinker.LookAsync();
        await store.Shrinker.LookAsync();

        Assert.InRange(misses, 0, 30); // Of thousands: the first uses of tables, and the splits of pages.
        Assert.Equal("ok", await store.ReadAsync(static session => session.Connection.Ask("PRAGMA integrity_check")));
        await stores.CloseAsync();
        Assert.InRange(new FileInfo(stores.Options[0].Path).Length, 0, 0.55 * full);
    }

    private static Task<bool> WriteAsync(TestStores stores, List<int> numbers, AcceptorRow? row) =>
        SharedStore.UseAsync(stores.Options[0], store => store.WriteAsync(transaction =>
        {
            numbers.ForEach(i => transaction.Registers.Write(new($"key/{unchecked((uint)i * 2654435761)}"), row));
            return true;
        }));
}
