using CasPaxos.Logs;
using CasPaxos.Logs.Rules;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>The activation whose state is saved.</summary>
internal interface ISnapshotSource<TView>
{
    /// <summary>The confirmed state, with the log whose entries have made it. It changes during each wait.</summary>
    (LogState? Log, EventPosition At, TView View) Confirmed { get; }

    /// <summary>Gets the log as it was after a snapshot.</summary>
    void TakeSaved(LogState saved);
}

/// <summary>
/// Saves and loads the snapshots of one activation. While all events are kept, a snapshot is only a cache: whatever is
/// wrong with one costs a replay, and nothing else. A trimmed journal has a lasting one instead (rule 51).
/// </summary>
internal sealed class Snapshots<TView>(
    Log log,
    SnapshotCodec<TView> codec,
    LastingCodec<TView> lasting,
    Trims trims,
    int eventsMin,
    EventReports reports,
    CancellationToken stop)
    where TView : class, new()
{
    /// <summary>Large events get their snapshot before there are enough of them.</summary>
    private const int BytesEnough = 1024 * 1024;

    private long _events;
    private long _bytes;
    private long _bytesMin;

    /// <summary>True if a cache is all that stands for trimmed events, as after a trim by the command line.</summary>
    private bool _lacksLasting;

    /// <summary>True if newer code has saved the lasting snapshot. This code may have dropped fields of it.</summary>
    private bool _isOutdated;

    /// <summary>The snapshot in flight. It never fails, and may outlast its activation.</summary>
    private Task _saving = Task.CompletedTask;

    /// <summary>Counts events that an activation would have to replay.</summary>
    public void Count(int events, long bytes) => (_events, _bytes) = (_events + events, _bytes + bytes);

    public void Forget() => (_events, _bytes, _bytesMin, _lacksLasting, _isOutdated) = (0, 0, 0, false, false);

    /// <returns>Without a usable snapshot: the state before the first entry, and why one was refused.</returns>
    public async Task<(TView State, EventPosition At, Exception? Refusal)> LoadAsync(LogState state)
    {
        Forget();
        try
        {
            if (eventsMin == 0 || await log.ReadSnapshotAsync(state, stop) is not { Data.IsEmpty: false } snapshot)
            {
                return (new TView(), default, null);
            }

            var (view, at) = Decode(snapshot);
            _bytesMin = snapshot.Data.Length / 2;
            _lacksLasting = !LastingCodec<TView>.IsLasting(snapshot.Data) && TrimRules.IsTrimmed(state.First, at);
            return (view, at, null);
        }
        catch (Exception failure)
            when (failure is LogDamagedException or not (LogException or OperationCanceledException))
        {
            return (new TView(), default, failure);
        }
    }

    /// <summary>Says why a trimmed journal gives no state.</summary>
    public OrleansException Explain(LogState state, Exception? refusal) => new(
        $"The log '{log.Name}' is trimmed before entry {state.First}, and its snapshot cannot be used. Nothing was " +
        "changed. " + (refusal?.Message ?? (eventsMin == 0 && state.SnapshotBytes > 0
            ? $"{nameof(CasPaxosLogConsistencyOptions.SnapshotEvents)} is 0. Set it to 1 or more."
            : "It has none for the trimmed entries. Restore the log from a backup.")));

    /// <summary>
    /// Saves the state in the background, and trims with it. The events since the last snapshot must have half its
    /// size, so that the cost for each event stays the same as the state grows.
    /// </summary>
    public void SaveIfDue(ISnapshotSource<TView> source)
    {
        var isDue = _lacksLasting || (_bytes >= _bytesMin && (_events >= eventsMin || _bytes >= BytesEnough));
        if (eventsMin > 0 && !_isOutdated && _saving.IsCompleted && (isDue || trims.IsLookDue))
        {
            _saving = SaveAsync(source, isDue);
        }
    }

    private (TView State, EventPosition At) Decode(LogSnapshot snapshot)
    {
        if (!LastingCodec<TView>.IsLasting(snapshot.Data))
        {
            return codec.Decode(snapshot.Index, snapshot.Data);
        }

        var (view, at, order) = lasting.Decode(snapshot.Index, snapshot.Data);
        _isOutdated = order > 0;
        if (order != 0)
        {
            reports.NotReplayed(typeof(TView), log.Name);
        }

        return (view, at);
    }

    private async Task SaveAsync(ISnapshotSource<TView> source, bool isDue)
    {
        try
        {
            if (source.Confirmed is not ({ } seen, { Next: > 0 } seenAt, _))
            {
                return;
            }

            var before = await trims.FindAsync(seen, seenAt, entriesMin: isDue ? 1 : eventsMin);
            var isTrimmed = TrimRules.IsTrimmed(seen.First, seenAt);
            var mustLast = (before is not null || (isDue && isTrimmed)) && await trims.DoAllSilosReadAsync();

            // After a clear or an import, the limit is one of other events.
            if (source.Confirmed is not ({ } state, var at, var view)
                || at.Start != seenAt.Start || !WriterRules.Continues(seen.Root, state.Root, seenAt.Next))
            {
                return;
            }

            if (mustLast && TryEncode(at, view, isLasting: true) is { } kept)
            {
                source.TakeSaved(new(await log.Trimmer.SaveSnapshotAsync(state.Root, at.Next, kept, before, stop)));
            }
            else if (isDue && !isTrimmed && TryEncode(at, view, isLasting: false) is { } cache)
            {
                // Another activation may trim first, and a cache must never take the place of its snapshot.
                source.TakeSaved(new(await log.Trimmer.SaveSnapshotAsync(
                    state.Root, at.Next, cache, trimBefore: null, stop, needsFrom: TrimRules.ReplayFrom(at))));
            }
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

    /// <returns>Null if the state would not come back as it is.</returns>
    private ReadOnlyMemory<byte>? TryEncode(EventPosition at, TView view, bool isLasting)
    {
        _lacksLasting = false;
        try
        {
            var data = isLasting ? lasting.Encode(at, view) : codec.Encode(at, view);
            (_events, _bytes, _bytesMin) = (0, 0, data.Length / 2);
            return data;
        }
        catch (Exception failure)
        {
            // It may depend on the values, so try again, but ever more rarely.
            _bytesMin = Math.Max(_bytesMin, 2 * _bytes);
            if (isLasting)
            {
                reports.NoLastingSnapshot(typeof(TView), log.Name, failure);
            }
            else
            {
                reports.NoSnapshot(typeof(TView), log.Name, failure);
            }

            return null;
        }
    }
}
