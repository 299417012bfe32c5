using System.Diagnostics;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Makes a <see cref="Spool"/> for a long scan of a slow disk, and drops it afterwards. A store has at most one. It
/// serves whatever work scans the store, such as a backup or a replacement. Safe for concurrent use.
/// </summary>
internal sealed class Spooler(Store store, int memory) : IDisposable
{
    /// <summary>Smaller pages, such as those of jobs with a low rate, read the table itself.</summary>
    private const int BulkRows = 100;

    private const int MissesMin = 2000;

    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private CancellationTokenSource? _drop;
    private Task _life = Task.CompletedTask;
    private volatile Spool? _ready;
    private (long Count, long At) _misses;
    private bool _isClosed;

    public bool IsReady => _ready is not null;

    /// <summary>Returns the copies of some large rows; null if there are none.</summary>
    public async Task<SpooledRows?> ReadAsync(ScanRequest request, List<RegisterKey> keys, TimeSpan limit) =>
        _ready is { } spool && request.Limit >= BulkRows && keys.Count >= BulkRows / 4
            ? await spool.ReadAsync(keys, limit)
            : null;

    /// <summary>Begins a spool when scattered reads have cost a quarter as much as to read the whole file.</summary>
    public void NoteMisses(ScanRequest request, int misses)
    {
        if (misses == 0 || request.Limit < BulkRows || new FileInfo(store.Path) is not { Exists: true } file)
        {
            return;
        }

        lock (_gate)
        {
            var earlier = _drop is null && Stopwatch.GetElapsedTime(_misses.At) < IdleMax ? _misses.Count : 0;
            _misses = (earlier + misses, Stopwatch.GetTimestamp());
            if (_misses.Count >= Math.Max(MissesMin, file.Length / SpoolPlan.BytesPerRead / 4)
                && _drop is null && !_isClosed)
            {
                using var detached = ExecutionContext.SuppressFlow(); // The spool outlives the request.
                var stop = (_drop = new()).Token;
                (_life, _misses) = (Task.Run(() => LiveAsync(request, stop)), default);
            }
        }
    }

    /// <summary>Ends the present spool. When the task has ended, its copies of rows are gone.</summary>
    public Task DropAsync()
    {
        lock (_gate)
        {
            _drop?.Cancel();
            return _life;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        DropAsync().GetAwaiter().GetResult();
    }

    private async Task LiveAsync(ScanRequest range, CancellationToken stop)
    {
        try
        {
            using var spool = new Spool(store, memory);
            _ready = await spool.FillAsync(range, stop) ? spool : null;
            while (IsReady && spool.Idle < IdleMax && spool.HasRoom)
            {
                await Task.Delay(LookInterval, stop).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
        }
#pragma warning disable CA1031 // Scans go on without a spool.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            if (!stop.IsCancellationRequested)
            {
                StoreTelemetry.SpoolFailed(failure);
            }
        }

        lock (_gate)
        {
            _drop!.Dispose();
            (_drop, _ready) = (null, null);
        }
    }
}
