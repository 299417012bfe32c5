using CasPaxos.Logs;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// Saves and loads the snapshots of one activation. All events are kept, so a snapshot is only a cache: whatever is
/// wrong with one costs a replay, and nothing else.
/// </summary>
internal sealed class Snapshots<TView>(
    Log log, SnapshotCodec<TView> codec, int eventsMin, EventReports reports, CancellationToken stop)
    where TView : class
{
    /// <summary>Large events get their snapshot before there are enough of them.</summary>
    private const int BytesEnough = 1024 * 1024;

    private long _events;
    private long _bytes;
    private long _bytesMin;

    /// <summary>The snapshot in flight. It never fails, and may outlast its activation.</summary>
    private Task _saving = Task.CompletedTask;

    /// <summary>Counts events that an activation would have to replay.</summary>
    public void Count(int events, long bytes) => (_events, _bytes) = (_events + events, _bytes + bytes);

    public void Forget() => _events = _bytes = _bytesMin = 0;

    /// <returns>Null if there is no usable snapshot.</returns>
    public async Task<(TView State, EventPosition At)?> LoadAsync(LogState state)
    {
        Forget();
        try
        {
            if (eventsMin == 0 || await log.ReadSnapshotAsync(state, stop) is not { Data.IsEmpty: false } snapshot)
            {
                return null;
            }

            var loaded = codec.Decode(snapshot.Index, snapshot.Data);
            _bytesMin = snapshot.Data.Length / 2;
            return loaded;
        }
        catch (Exception failure)
            when (failure is LogDamagedException or not (LogException or OperationCanceledException))
        {
            reports.SnapshotDiscarded(typeof(TView), log.Name, failure);
            return null;
        }
    }

    /// <summary>
    /// Serializes the state now, and saves it in the background. The events since the last snapshot must have half its
    /// size, so that the cost for each event stays the same as the state grows.
    /// </summary>
    public void SaveIfDue(LogState state, EventPosition at, TView view)
    {
        if (eventsMin == 0 || !_saving.IsCompleted || _bytes < _bytesMin
            || (_events < eventsMin && _bytes < BytesEnough))
        {
            return;
        }

        try
        {
            var data = codec.Encode(at, view);
            (_events, _bytes, _bytesMin) = (0, 0, data.Length / 2);
            _saving = SaveAsync(state, at.Next, data);
        }
        catch (Exception failure)
        {
            _bytesMin = 2 * _bytes; // It may depend on the values, so try again, but ever more rarely.
            reports.NoSnapshot(typeof(TView), log.Name, failure);
        }
    }

    private async Task SaveAsync(LogState state, long index, ReadOnlyMemory<byte> data)
    {
        try
        {
            await log.SaveSnapshotAsync(state, index, data, trim: false, stop);
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            // The silo has ended.
        }
        catch (Exception failure)
        {
            reports.SnapshotNotSaved(log.Name, failure.Message);
        }
    }
}
