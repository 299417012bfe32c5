using System.Text.Json;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using CasPaxos.Logs.Rules;
using CasPaxos.Logs.Storage;
using Metadata = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// The log of one activation, and the state that its entries give. Every append names the history and the index that
/// this state has reached, so two activations may write at once, and an import may replace the log. Each method makes
/// one attempt, on the grain's scheduler.
/// </summary>
/// <remarks>
/// The grain can look at the state whenever a method waits. So the state changes only between two waits, and never
/// shows a part of a batch.
/// </remarks>
internal sealed class EventLog<TView, TEvent>(
    Log log,
    EventRecords records,
    Replayer<TView, TEvent> replayer,
    Snapshots<TView, TEvent> snapshots,
    BuildMarks marks,
    BuiltInLog<TView, TEvent>? builtIn,
    EventReports reports,
    CancellationToken stop) : ISnapshotSource<TView>
    where TView : class, new()
    where TEvent : class
{
    /// <summary>An activation that is further behind loads the state anew, and does not hold all the events.</summary>
    private const int CatchUpMax = 1000;

    private LogState? _state;
    private EventPosition _at;
    private Provenance _made = new();
    private int _replacements;

    public TView View { get; set; } = null!;

    public int Version => _at.Version;

    public bool IsLoaded { get; private set; }

    public bool HasEntries => _at.Next > 0;

    /// <summary>Changes when versions begin again, so that an equal version no longer means an equal state.</summary>
    public (int Replacements, long Start) History => (_replacements, _at.Start);

    public (LogState? Log, Replayed<TView> State) Confirmed => (_state, new(View, _at, _made));

    /// <summary>The root whose entries have made the state; null if none has.</summary>
    private LogRoot? Seen => HasEntries ? _state?.Root : null;

    /// <exception cref="InvalidDataException">The event would not come back.</exception>
    public ReadOnlyMemory<byte> Encode(TEvent raised)
    {
        var record = records.OfEvent(raised);
        if (raised is not null && !records.AreChecked && reports.ShouldCheck(raised.GetType()))
        {
            ReadBack(raised, record);
        }

        return record;
    }

    public LogBatch NewBatch(ReadOnlyMemory<byte>[] entries) => new(log.Register.Context.NewId(), entries);

    /// <summary>Learns of a trim. A log with other entries than this state has seen is for the next read.</summary>
    public void TakeSaved(LogState saved)
    {
        if (Seen is { } seen && saved.Next == _at.Next && WriterRules.Continues(seen, saved.Root, _at.Next))
        {
            _state = saved;
        }
    }

    /// <summary>Brings the state up to date.</summary>
    public async Task RefreshAsync()
    {
        // The first read is sealed: an append of a dead activation that it does not show is never applied (rule 20).
        var state = await (IsLoaded ? log.GetStateAsync(stop) : log.GetSealedStateAsync(stop));
        if (state is not { Next: > 0 } && builtIn is not null && await builtIn.ReadAsync() is [_, ..] earlier)
        {
            // Only one append is ever applied at index 0, and not even a clear leads back there.
            var result = await log.Appender.AppendAsync(
                NewBatch(earlier), new(Index: 0), stop, static stored => stored.SetItem("takenOver", "true"));
            state = result.State;
            if (result.Applied)
            {
                reports.TakenOver(log.Name);
            }
        }

        var isReplaced = Seen is { } seen && !WriterRules.Continues(seen, state?.Root, _at.Next);
        var version = Version;
        if (state is not { Next: > 0 })
        {
            (View, _at, _made) = (_at.Next == 0 ? View : new TView(), default, new());
        }
        else if (Seen is not null && !isReplaced && state.First <= _at.Next && state.Next - _at.Next <= CatchUpMax)
        {
            await CatchUpAsync(state);
        }
        else
        {
            (View, _at, _made) = await replayer.LoadAsync(state, snapshots.AreUsed);
        }

        (_state, IsLoaded) = (state, true);
        if (isReplaced)
        {
            _replacements++;
            reports.Replaced(log.Name, version, Version);
        }

        await DeleteClearedAsync();
        snapshots.SaveIfDue(this);
    }

    /// <summary>Appends events, and applies them. The same batch may be passed again: it is appended once.</summary>
    /// <returns>False if another activation has appended first. The batch is then never appended.</returns>
    public async Task<bool> TryAppendAsync(LogBatch batch, IEnumerable<TEvent> events)
    {
        if (batch.Count > int.MaxValue - Version)
        {
            throw new InvalidOperationException(
                $"The grain has {Version} events, and Orleans counts only to {int.MaxValue}. Clear its log.");
        }

        if (!Take(await AppendAsync(batch, stored => marks.AddTo(stored, events), stop)))
        {
            return false;
        }

        foreach (var raised in events)
        {
            replayer.Apply(View, raised, _made, isNew: true);
        }

        _at = _at with { Next = _at.Next + batch.Count };
        _made.Count(batch.Count, batch.Bytes);
        snapshots.MarkEffects(_state!.Root, events);
        snapshots.SaveIfDue(this);
        return true;
    }

    /// <summary>Does the same with a batch of <see cref="EventRecords.Cleared"/>.</summary>
    /// <param name="batch">The same one in each attempt.</param>
    /// <param name="cancellation">Gives the clear up. It then counts only if the log has already taken it.</param>
    public async Task<bool> TryClearAsync(LogBatch batch, CancellationToken cancellation)
    {
        AppendResult? result;
        try
        {
            cancellation.ThrowIfCancellationRequested();
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, stop);
            result = await AppendAsync(batch, BuildMarks.RemoveFrom, either.Token);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            result = await log.Appender.WithdrawAsync(batch, stop);
        }

        if (!Take(result))
        {
            return false;
        }

        (View, _at, _made) = (new TView(), new EventPosition(_at.Next + 1, _at.Next + 1, 0), new());
        reports.Held.Remove(log.Name);
        await DeleteClearedAsync();
        return true;
    }

    /// <summary>Reads the events between two confirmed versions. It may run beside the other methods.</summary>
    public async Task<IReadOnlyList<TEvent>> RetrieveAsync(int from, int to)
    {
        var (state, at) = (_state, _at);
        if (from < to && state is not null && TrimRules.IsTrimmed(state.First, at)
            && from < TrimRules.FirstVersion(state.First, at))
        {
            throw Trimmed(state.First, at, from);
        }

        if (from < at.StartVersion && from < to)
        {
            throw new NotSupportedException(
                $"The events before version {at.StartVersion} do not exist: the StateStorage provider kept only " +
                $"their result. Ask from that version, not from {from}.");
        }

        var events = new List<TEvent>(to - from);
        try
        {
            for (long next = at.IndexOf(from), end = at.IndexOf(to); next < end;)
            {
                var count = (int)Math.Min(end - next, 1000);
                var page = await log.ReadPageAsync(state!, next, count, cancellationToken: stop);
                events.AddRange(page.Entries.Select(replayer.ReadEvent));
                next = page.Next;
            }
        }
        catch (LogTrimmedException trimmed) when (_at.Start == at.Start
            && (trimmed.First < _at.Next || trimmed.First == _state?.First))
        {
            // Otherwise the log may have been cleared, and this activation is outdated.
            throw Trimmed(trimmed.First, at, from);
        }

        return events;
    }

    /// <summary>A serializer of the application is used as it is, unless it cannot read what it writes.</summary>
    private void ReadBack(TEvent raised, ReadOnlyMemory<byte> record)
    {
        TEvent copy;
        try
        {
            copy = records.ReadEvent<TEvent>(record);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            reports.CheckAlways(raised.GetType());
            throw new InvalidDataException(
                ReadBackCheck.ExplainUnreadable(raised.GetType(), EventRecords.PayloadOf(record), failure));
        }

        // System.Text.Json reads an object as untyped JSON, and a derived class as its base class.
        var read = copy?.GetType();
        if (read != raised.GetType() && (read is null || copy is JsonElement || read.IsInstanceOfType(raised)))
        {
            reports.CheckAlways(raised.GetType());
            throw new InvalidDataException(
                $"The application's serializer would read it as {read?.Name ?? "null"}. Let it store the class of " +
                "each event, for example with [JsonDerivedType] on a base class of the events.");
        }

        try
        {
            StateGraph.RequireEqual(raised, copy);
        }
        catch (InvalidDataException loss)
        {
            reports.Lossy(raised.GetType(), loss);
        }

        reports.Checked(raised.GetType());
    }

    private Task<AppendResult> AppendAsync(
        LogBatch batch, Func<Metadata, Metadata> mark, CancellationToken cancellation) =>
        log.Appender.AppendAsync(batch, new Condition(_at.Next, Seen: Seen), cancellation, mark);

    private bool Take(AppendResult? result)
    {
        _state = result is { Applied: true, State: var made } ? made : _state;
        return result is { Applied: true };
    }

    private async Task CatchUpAsync(LogState state)
    {
        replayer.RequirePlaces(state, includesState: false);
        foreach (var entry in await log.ReadAsync(state, _at.Next, stop).ToListAsync(stop))
        {
            (View, _at, _made) = replayer.Step(Confirmed.State, entry);
        }

        _state = state;
    }

    /// <summary>Deletes what a clear has made void. If that fails or is interrupted, the next read does it.</summary>
    private async Task DeleteClearedAsync()
    {
        // If all events were trimmed, only their snapshot is left to delete.
        if (_state is not { } state || (state.First >= _at.Start - 1 && !(state.SnapshotIndex < _at.Start)))
        {
            return;
        }

        try
        {
            await (builtIn?.ClearAsync() ?? Task.CompletedTask);
            if (!(state.SnapshotIndex >= _at.Start))
            {
                // An empty snapshot displaces that of the old state, also one that is still in flight.
                await log.SaveSnapshotAsync(state, _at.Start, ReadOnlyMemory<byte>.Empty, trim: false, stop);
            }

            _state = await log.TrimAsync(state, _at.Start - 1, stop);
        }
        catch (Exception failure)
        {
            reports.NotDeleted(log.Name, failure.Message);
        }
    }

    private EventsTrimmedException Trimmed(long first, EventPosition at, int from)
    {
        var version = TrimRules.FirstVersion(first, at);
        return new(
            $"The events before version {version} were trimmed from the log '{log.Name}'. Ask from that version, " +
            $"not from {from}.",
            version);
    }
}
