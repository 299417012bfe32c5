using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>A state, how far it has read its log, and what it was made from.</summary>
internal readonly record struct Replayed<TView>(TView View, EventPosition At, Provenance Made);

/// <summary>Makes a state from a journal's snapshot and entries, and notes what went wrong. It never writes.</summary>
internal sealed class Replayer<TView, TEvent>(
    Log log,
    EventRecords records,
    SnapshotCodec<TView> codec,
    LastingCodec<TView> lasting,
    RunningBuild build,
    Action<TView, TEvent> apply,
    EventReports reports,
    CancellationToken stop)
    where TView : class, new()
    where TEvent : class
{
    /// <exception cref="OrleansException">The journal gives no state. The message says why.</exception>
    public async Task<Replayed<TView>> LoadAsync(LogState state, bool usesSnapshot)
    {
        RequirePlaces(state, includesState: false);
        build.Effects?.Marks.Learn(state.Root.Metadata);
        var (loaded, refusal) = usesSnapshot ? await ReadSnapshotAsync(state) : default;
        var replayed = loaded ?? new(new TView(), default, new());
        await foreach (var entry in log.ReadAsync(state, Math.Max(replayed.At.Next, state.First), stop))
        {
            // After a gap, a clear may still follow whose deletion was interrupted.
            if (TrimRules.Follows(replayed.At, entry.Index, EventRecords.IsOrigin(entry.Data)))
            {
                replayed = Step(replayed, entry);
            }
        }

        if (replayed.At.Next != state.Next)
        {
            throw Explain(state, refusal, usesSnapshot);
        }

        if (refusal is not null)
        {
            reports.SnapshotDiscarded(typeof(TView), log.Name, refusal);
        }

        return replayed;
    }

    /// <summary>Refuses a journal whose binary members this build would take for other ones.</summary>
    public void RequirePlaces(LogState state, bool includesState)
    {
        var moved = build.Marks.FindMoved(state.Root.Metadata, includesState);
        if (moved.FirstOrDefault(hold => !build.IsAccepted(hold)) is { } first)
        {
            throw new OrleansException($"The log '{log.Name}' would be misread. {first}");
        }
    }

    public Replayed<TView> Step(Replayed<TView> before, LogEntry entry)
    {
        var (view, at, made) = before;
        if (EventRecords.IsOrigin(entry.Data))
        {
            (var version, view) = Decode(entry, records.ReadOrigin<TView>);
            (at, made) = (new EventPosition(entry.Index + 1, entry.Index + 1, version), new());
        }
        else
        {
            Apply(view, ReadEvent(entry), made);
            made.Count(1, entry.Data.Length);
        }

        made.AddUnchecked(entry.Index);
        return new(view, at with { Next = entry.Index + 1 }, made);
    }

    /// <summary>As with the built-in providers, an event counts even if its transition throws.</summary>
    /// <remarks>
    /// A build that trims watches each new event, because its kind may rarely have an effect. If a sample missed that,
    /// a later build without the case would take the kind for one that is ignored on purpose.
    /// </remarks>
    public void Apply(TView view, TEvent raised, Provenance made, bool isNew = false)
    {
        try
        {
            if (build.Effects is { } effects && raised is not null)
            {
                effects.Apply(apply, view, raised, made, mustProbe: isNew && build.Trims);
            }
            else
            {
                apply(view, raised!);
            }
        }
        catch (Exception failure)
        {
            var type = MemberLoss.NameOf(raised?.GetType() ?? typeof(TEvent));
            made.Add(new(HoldCause.ApplyThrows, type, Failure: failure));
        }
    }

    /// <summary>An event that sets what is already set changes nothing. On a new state, it shows its effect.</summary>
    public void TryOnNewState(EventKind kind, Provenance made)
    {
        if (made.UnprovenKinds[kind] is not TEvent sample || kind.Hold.Cause == HoldCause.NoOverload)
        {
            return;
        }

        made.UnprovenKinds[kind] = null;
        try
        {
            // A transition may initialize the state at its first event, whatever that is.
            var view = new TView();
            if (made.LastApplied is TEvent first)
            {
                apply(view, Copy(first));
            }

            build.Effects!.Apply(apply, view, Copy(sample), new(), mustProbe: true);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The event needs what earlier ones have done, so it proves nothing.
        }

        // The grain's state may share objects with its events.
        TEvent Copy(TEvent raised) => records.ReadEvent<TEvent>(records.OfEvent(raised));
    }

    public TEvent ReadEvent(LogEntry entry) => Decode(entry, records.ReadEvent<TEvent>);

    /// <returns>Without a usable snapshot: null, and why one was refused.</returns>
    private async Task<(Replayed<TView>? Loaded, Exception? Refusal)> ReadSnapshotAsync(LogState state)
    {
        try
        {
            if (await log.ReadSnapshotAsync(state, stop) is not { Data.IsEmpty: false } snapshot)
            {
                return default;
            }

            var isLasting = LastingCodec<TView>.IsLasting(snapshot.Data);
            var loaded = isLasting ? DecodeLasting(state, snapshot) : DecodeCache(state, snapshot);
            (loaded.Made.SnapshotIndex, loaded.Made.BytesMin) = (snapshot.Index, snapshot.Data.Length / 2);
            return (loaded, null);
        }
        catch (Exception failure)
            when (failure is LogDamagedException or not (LogException or OperationCanceledException))
        {
            return (null, failure);
        }
    }

    private Replayed<TView> DecodeCache(LogState state, LogSnapshot snapshot)
    {
        var (view, at) = codec.Decode(snapshot.Index, snapshot.Data, out var owner);
        var isOnlyCopy = TrimRules.IsTrimmed(state.First, at);
        if (owner is not null && owner != build.Id && !isOnlyCopy)
        {
            throw new InvalidDataException("Another build has made it, and had ignored events or members of them.");
        }

        return new(view, at, new() { IsFromCache = true, IsPrivate = owner is not null, LacksLasting = isOnlyCopy });
    }

    private Replayed<TView> DecodeLasting(LogState state, LogSnapshot snapshot)
    {
        RequirePlaces(state, includesState: true);
        var (view, at, order) = lasting.Decode(snapshot.Index, snapshot.Data);
        var made = new Provenance();
        if (order > 0)
        {
            // Release 0.4 left no marks, so only its snapshot has the version.
            made.Add(new(HoldCause.NewerVersion, MemberLoss.NameOf(typeof(TView))));
        }

        if (order != 0)
        {
            reports.NotReplayed(typeof(TView), log.Name);
        }

        return new(view, at, made);
    }

    private OrleansException Explain(LogState state, Exception? refusal, bool usesSnapshot) => new(
        $"The log '{log.Name}' is trimmed before entry {state.First}, and its snapshot cannot be used. Nothing was " +
        "changed. " + (refusal?.Message ?? (!usesSnapshot && state.SnapshotBytes > 0
            ? $"{nameof(CasPaxosLogConsistencyOptions.SnapshotEvents)} is 0. Set it to 1 or more."
            : "It has none for the trimmed entries. Restore the log from a backup.")));

    private T Decode<T>(LogEntry entry, Func<ReadOnlyMemory<byte>, T> read)
    {
        try
        {
            return read(entry.Data);
        }
        catch (Exception failure)
        {
            throw new OrleansException(
                $"Entry {entry.Index} of the log '{log.Name}' cannot be read. Keep the types of stored events, and " +
                $"their serializer. {failure.Message}");
        }
    }
}
