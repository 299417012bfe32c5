using CasPaxos.Cuts;

namespace CasPaxos.Registers.Cuts;

/// <summary>
/// The snapshots of one store. It limits their number, and ends those whose coordinator is silent. Safe for concurrent
/// use.
/// </summary>
/// <param name="open">Makes a snapshot for an epoch.</param>
/// <param name="unavailable">Makes the store's exception from a reason, which begins in lower case.</param>
/// <param name="time">The clock.</param>
internal sealed class SnapshotSet(
    Func<long, Task<IStoreSnapshot>> open, Func<string, Exception> unavailable, TimeProvider time)
    : ISnapshotStore, IDisposable
{
    /// <summary>Each snapshot slows the writer down. A further one ends the one that was used least recently.</summary>
    public const int CountMax = 4;

    /// <summary>How long a snapshot is kept without a request: the time to resume an interrupted backup.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(10);

    /// <summary>The same before the release.</summary>
    private static readonly TimeSpan UnreleasedMax = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly List<Entry> _entries = []; // The one that was used last is at the end.
    private bool _isDisposed;

    /// <summary>True for a database, whose hold lasts several round trips of the coordinator instead of one.</summary>
    public bool IsDatabase { get; init; }

    private TimeSpan HoldMax => IsDatabase ? TimeSpan.FromSeconds(2) : Hold.LimitMax;

    public Task<Guid> OpenAsync(long epoch, CancellationToken cancellationToken) =>
        AddAsync(epoch).WaitAsync(cancellationToken);

    public async Task HoldAsync(Guid snapshot, TimeSpan limit, CancellationToken cancellationToken) =>
        await (Use(snapshot, UnreleasedMax) ?? throw Unknown())
            .HoldAsync(limit < HoldMax ? limit : HoldMax).WaitAsync(cancellationToken);

    public async Task<bool> ReleaseAsync(Guid snapshot, CancellationToken cancellationToken) =>
        Use(snapshot, IdleMax) is { } found && await found.ReleaseAsync().WaitAsync(cancellationToken);

    public async Task<CutPage> ReadAsync(
        Guid snapshot, RegisterKey? after, int limit, CancellationToken cancellationToken) =>
        await Find(snapshot).ReadAsync(after, limit).WaitAsync(cancellationToken);

    /// <summary>Returns a snapshot for a read, and keeps it for longer.</summary>
    public IStoreSnapshot Find(Guid snapshot) => Use(snapshot, IdleMax) ?? throw Unknown();

    public Task DropAsync(Guid snapshot, CancellationToken cancellationToken)
    {
        Remove(entry => entry.Id == snapshot);
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        Remove(static _ => true);
    }

    private async Task<Guid> AddAsync(long epoch)
    {
        var (id, snapshot) = (Surroundings.NewGuid(), await open(epoch));
        lock (_gate)
        {
            _entries.Add(new Entry(id, snapshot, time.CreateDetachedTimer(
                _ => Remove(entry => entry.Id == id), state: null, UnreleasedMax, Timeout.InfiniteTimeSpan)));
        }

        Remove(entry => _isDisposed || _entries.IndexOf(entry) < _entries.Count - CountMax);
        return id;
    }

    private IStoreSnapshot? Use(Guid id, TimeSpan keep)
    {
        lock (_gate)
        {
            if (_entries.Find(entry => entry.Id == id) is not { } found)
            {
                return null;
            }

            _entries.Remove(found);
            _entries.Add(found);
            found.Timer.Change(keep, Timeout.InfiniteTimeSpan);
            return found.Snapshot;
        }
    }

    private void Remove(Predicate<Entry> isOver)
    {
        List<Entry> over;
        lock (_gate)
        {
            over = _entries.FindAll(isOver);
            _entries.RemoveAll(over.Contains);
        }

        foreach (var entry in over)
        {
            entry.Timer.Dispose();
            entry.Snapshot.Dispose();
        }
    }

    private Exception Unknown() => unavailable(
        $"it no longer has the snapshot. A snapshot ends with a restart, after {IdleMax.TotalMinutes} minutes " +
        $"without use, or when {CountMax} later backups have begun.");

    private sealed record Entry(Guid Id, IStoreSnapshot Snapshot, ITimer Timer);
}
