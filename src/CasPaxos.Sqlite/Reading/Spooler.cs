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

    /// <summary>A job that yields to others may rest for nearly so long between two pages.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private CancellationTokenSource? _drop;
    private Task _life = Task.CompletedTask;
    private volatile Spool? _ready;
    private volatile SpoolTurns? _filling;
    private volatile ScanRequest? _range; // Of the latest spool.
    private (long Count, long At) _misses;
    private bool _isClosed;

    public bool IsReady => _ready is not null;

    /// <summary>True while a spool is filled or kept.</summary>
    public bool IsInUse => _filling is not null || IsReady;

    /// <summary>Returns true for a scan of the whole store at full speed, such as that of a replacement.</summary>
    public static bool IsFullScan(ScanRequest request) => request is { Prefix: "", Through: null, Limit: > MissesMin };

    /// <summary>Returns the turns of the spool that is being filled for a scan; null if there is none.</summary>
    public SpoolTurns? FindTurns(ScanRequest request) =>
        request.Prefix == _range?.Prefix && request.Limit >= BulkRows ? _filling : null;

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
            if (IsFullScan(request) && _range is { } other && !IsFullScan(other)
                && (other.Prefix != "" || (other.After is { } first && !(request.After >= first))))
            {
                _drop?.Cancel(); // It lacks these keys, and its resting job could keep it for hours.
            }

            var earlier = _drop is null && Stopwatch.GetElapsedTime(_misses.At) < IdleMax ? _misses.Count : 0;
            _misses = (earlier + misses, Stopwatch.GetTimestamp());
            var isLong = (IsFullScan(request) && request.After is null && _misses.Count >= 4 * BulkRows)
                || _misses.Count >= Math.Max(MissesMin, file.Length / SpoolPlan.BytesPerRead / 4);
            if (isLong && _drop is null && !_isClosed)
            {
                var (stop, turns) = ((_drop = new()).Token, new SpoolTurns(IdleMax));
                (_range, _filling) = (request, turns);
                (_life, _misses) = (Detached.Run(() => LiveAsync(request, turns, stop)), default);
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

    private async Task LiveAsync(ScanRequest range, SpoolTurns turns, CancellationToken stop)
    {
        try
        {
            using var spool = new Spool(store, memory) { MayReadAhead = () => !turns.IsSpread };
            _ready = await spool.FillAsync(range, () => turns.Wait(stop)) ? spool : null;
            _filling = null;
            turns.End();
            while (IsReady && spool.Idle < IdleMax && spool.HasRoom && !spool.IsUsedUp)
            {
                await Task.Delay(LookInterval, stop).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
        }
#pragma warning disable CA1031 // Scans go on without a spool.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            if (failure is not OperationCanceledException && !stop.IsCancellationRequested)
            {
                StoreTelemetry.SpoolFailed(failure);
            }
        }

        lock (_gate)
        {
            _drop!.Dispose();
            (_drop, _ready, _filling) = (null, null, null);
        }

        turns.End();
    }
}
