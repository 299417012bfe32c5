using System.Globalization;
using CasPaxos.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Gives the unused room of a store's file back to the disk, while the store serves. None of its
/// <see cref="ShrinkSteps"/> changes the content of a row. So a crash at any step loses nothing.
/// </summary>
internal sealed class StoreShrinker(Store store, StoreLog log) : IDisposable
{
    /// <summary>Less is not worth the writes: the recent rows alone take and free so much again and again.</summary>
    private const long GainMin = 8 * 1024 * 1024;

    private const int Samples = 200;

    /// <summary>A look reads up to 500 scattered pages.</summary>
    private static readonly TimeSpan ColdInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

#pragma warning disable CA2213 // It has no timer, and the loop still uses it.
    private readonly CancellationTokenSource _end = new();
#pragma warning restore CA2213
    private StoreReaders? _reader;
    private bool _wasWasteful;
    private long _generation;

    private long FileBytes => new FileInfo(store.Path).Length;

    public void Start()
    {
        _ = Detached.Run(RunAsync);
    }

    /// <summary>Ends the looks. A step that waits for the writer may still run, and does no harm.</summary>
    public void Dispose()
    {
        _end.Cancel();
        lock (_gate)
        {
            _reader?.Dispose();
        }
    }

    /// <summary>
    /// Shrinks the file if a quarter of it is unused or its pages have many gaps, and this was so at the previous look
    /// too. A store that soon needs its room again would otherwise shrink and grow all the time.
    /// </summary>
    /// <exception cref="StoreException">The store cannot be used.</exception>
    public async Task LookAsync(CancellationToken stop = default)
    {
        if (FileBytes is var size && size <= GainMin)
        {
            return;
        }

        // A busy store moves its recent rows by itself.
        var generation = store.Recent.Generation;
        (var isQuiet, _generation) = (generation == _generation, generation);
        var (sample, stride) = isQuiet ? store.Recent.Sample(Samples) : ([], 1);
        var (used, outdated, gapShare) = await store.ReadAsync(session =>
        {
            var bytes = UsedBytes(session.Connection);
            session.RollBack(); // On a slow disk, one transaction for all samples would hold the log for a second.
            return (
                bytes,
                stride * CountOutdated(session.Connection, sample),
                LargeTablePacker.EstimateGapShare(session.Connection));
        });
        var gaps = (used * gapShare) + outdated; // Recent deletions leave their gaps when they move.
        var hasGaps = gaps >= Math.Max(GainMin / 2, used * LargeTablePacker.GapShareMin);
        var isWasteful = hasGaps || size - used + outdated >= Math.Max(GainMin, size / 4);
        (var shrinks, _wasWasteful) = (isWasteful && _wasWasteful, isWasteful);
        if (shrinks)
        {
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, _end.Token);
            var steps = new ShrinkSteps(store, log, StartReader(), ended.Token);
            if (outdated >= ShrinkSteps.StepBytes)
            {
                await steps.MoveRecentAsync(generation, bytesEach: outdated / (stride * sample.Count));
            }

            await (hasGaps ? steps.PackAsync() : Task.CompletedTask);
            await steps.FreeAsync();
        }
    }

    private static long UsedBytes(Connection connection) =>
        connection.BytesOf("page_count") - connection.BytesOf("freelist_count");

    /// <summary>Returns how much smaller the tables become when these recent rows move into them.</summary>
    private static long CountOutdated(Connection connection, List<KeyValuePair<RegisterKey, AcceptorRow?>> rows)
    {
        return Math.Max(0, rows.Sum(row => StoredBytes(row.Key) - (row.Value?.Value.Length ?? 0)));

        // SQLite knows the length of a value without reading it.
        long StoredBytes(RegisterKey key) => long.Parse(
            connection.Ask($"""
                SELECT iif(typeof(r.value) = 'integer',
                    (SELECT length(large.value) FROM large WHERE large.id = r.value), length(r.value))
                FROM register AS r WHERE key = x'{Convert.ToHexString(key.ToUtf8())}'
                """) ?? "0",
            CultureInfo.InvariantCulture);
    }

    /// <summary>A store that never shrinks never starts this thread.</summary>
    private StoreReaders StartReader()
    {
        lock (_gate)
        {
            _end.Token.ThrowIfCancellationRequested();
            return _reader ??= new StoreReaders(store.OpenSession, most: 1, waitingMax: int.MaxValue);
        }
    }

    private async Task RunAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(store.Prefetcher.IsNeeded ? ColdInterval : Interval, _end.Token);
                await LookAsync();
            }
            catch (Exception failure) when (failure
                is StoreException or IOException or OperationCanceledException or ObjectDisposedException)
            {
                // The store reports its own failures, and the next look begins again.
            }
        }
    }
}
