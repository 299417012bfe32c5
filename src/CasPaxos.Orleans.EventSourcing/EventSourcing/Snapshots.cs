using CasPaxos.Logs;
using CasPaxos.Logs.Rules;
using CasPaxos.Logs.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>The activation whose state is saved.</summary>
internal interface ISnapshotSource<TView>
{
    /// <summary>The confirmed state, with the log whose entries have made it. It changes during each wait.</summary>
    (LogState? Log, Replayed<TView> State) Confirmed { get; }

    /// <summary>Gets the log as it was after a snapshot.</summary>
    void TakeSaved(LogState saved);
}

/// <summary>
/// Saves the snapshots of one activation. While all events are kept, a snapshot is only a cache: whatever is wrong
/// with one costs a replay, and nothing else. A trimmed journal has a lasting one instead (rule 51).
/// </summary>
internal sealed class Snapshots<TView, TEvent>(
    Log log,
    SnapshotCodec<TView> codec,
    LastingCodec<TView> lasting,
    Trims trims,
    JournalAudit<TView, TEvent> audit,
    RunningBuild build,
    int eventsMin,
    EventReports reports,
    CancellationToken stop)
    where TView : class, new()
    where TEvent : class
{
    /// <summary>Large events get their snapshot before there are enough of them.</summary>
    private const int BytesEnough = 1024 * 1024;

    /// <summary>The snapshot in flight. It never fails, and may outlast its activation.</summary>
    public Task Saving { get; private set; } = Task.CompletedTask;

    /// <summary>The marks in flight. They may outlast their activation too.</summary>
    public Task Marking { get; private set; } = Task.CompletedTask;

    public bool AreUsed => eventsMin > 0;

    /// <summary>
    /// Saves the state in the background, and trims with it. The events since the last snapshot must have half its
    /// size, so that the cost for each event stays the same as the state grows. It first shares the effects that the
    /// last read or append has shown.
    /// </summary>
    public void SaveIfDue(ISnapshotSource<TView> source)
    {
        if (build.Effects?.Marks is { HasNews: true } marks)
        {
            Marking = Task.WhenAll(Marking, Detached.Start(() => ShareEffectsAsync(marks)));
        }

        var made = source.Confirmed.State.Made;
        var (events, bytes) = made.Unsaved;
        var isDue = made.LacksLasting || (bytes >= made.BytesMin && (events >= eventsMin || bytes >= BytesEnough));
        if (AreUsed && Saving.IsCompleted && (isDue || trims.IsLookDue))
        {
            Saving = Detached.Start(() => SaveAsync(source, isDue));
        }
    }

    /// <summary>The first effect of a kind shows only after its append, and no further append may follow.</summary>
    public void MarkEffects(LogRoot appended, IEnumerable<TEvent> events)
    {
        if (build.Effects is { } effects && effects.AddTo(appended.Metadata, events) != appended.Metadata)
        {
            Marking = Task.WhenAll(Marking, Detached.Start(() => MarkEffectsAsync([.. events])));
        }
    }

    private async Task ShareEffectsAsync(EffectMarks marks)
    {
        try
        {
            await build.Shared.ExchangeAsync(marks, stop);
        }
        catch (Exception failure) when (stop.IsCancellationRequested || failure is RegisterException)
        {
            // The next read or append tries again.
        }
    }

    private async Task MarkEffectsAsync(TEvent[] events)
    {
        try
        {
            await log.Register.ChangeAsync(root => Mark(root, events), stop);
        }
        catch (Exception failure) when (stop.IsCancellationRequested || failure is LogException)
        {
            // The next append carries the marks.
        }
    }

    private Step Mark(LogRoot? root, TEvent[] events) =>
        root is not null && build.Marks.AddTo(root.Metadata, events) is var marks && marks != root.Metadata
            ? new Step.Write(root with { Metadata = marks, MetadataTag = log.Register.Context.NewId() })
            : new Step.Keep();

    private async Task SaveAsync(ISnapshotSource<TView> source, bool isDue)
    {
        try
        {
            await MarkAsync(source);
            if (source.Confirmed is not ({ } seen, { At: { Next: > 0 } seenAt }))
            {
                return;
            }

            var before = await trims.FindAsync(seen, seenAt, entriesMin: isDue ? 1 : eventsMin);
            var isTrimmed = TrimRules.IsTrimmed(seen.First, seenAt);
            var mustLast = before is not null || (isDue && isTrimmed);
            await (mustLast ? audit.LearnEffectsAsync(source.Confirmed.State.Made) : Task.CompletedTask);

            // After a clear or an import, the limit is one of other events.
            if (source.Confirmed is not ({ } state, var now)
                || now.At.Start != seenAt.Start || !WriterRules.Continues(seen.Root, state.Root, seenAt.Next))
            {
                return;
            }

            if (!(mustLast || isDue) || Decide(state, now) == SavePermit.Nothing)
            {
                return;
            }

            if (mustLast && TryEncode(now, isLasting: true) is { } kept)
            {
                await SaveLastingAsync(source, state, now, kept, before);
            }
            else if (isDue && !isTrimmed && TryEncode(now, isLasting: false) is { } cache)
            {
                await SaveCacheAsync(source, state, now, cache);
            }
        }
        catch (Exception failure) when (stop.IsCancellationRequested || failure is LogTrimmedException)
        {
            // The silo has ended, or another activation has saved first.
        }
        catch (Exception failure)
        {
            reports.SnapshotNotSaved(log.Name, failure.Message);
        }
    }

    /// <summary>Appends carry the marks. A build that only reads must keep others from trimming too.</summary>
    private async Task MarkAsync(ISnapshotSource<TView> source)
    {
        if (trims.AreWanted && source.Confirmed.Log is { Next: > 0, Root: var seen } && Mark(seen, []) is Step.Write
            && await log.Register.ChangeAsync(root => Mark(root, []), stop) is ({ } marked, _))
        {
            source.TakeSaved(new(marked));
        }
    }

    private async Task SaveLastingAsync(
        ISnapshotSource<TView> source, LogState state, Replayed<TView> now, ReadOnlyMemory<byte> kept, long? before)
    {
        var at = now.At;
        await audit.CheckAllAsync(state, at, now.Made, () => lasting.Decode(at.Next, kept).State);
        EventKind[] unproven = [.. now.Made.UnprovenKinds.Keys];
        if (Decide(state, now) == SavePermit.Everything)
        {
            var saved = await log.Trimmer.SaveSnapshotAsync(state.Root, at.Next, kept, before, stop, Fits);
            Take(source, now, saved);
            reports.Held.Remove(log.Name);
        }

        // Another build may leave its marks while the snapshot is on its way.
        bool Fits(LogRoot root) => audit.ListMarkedHolds(root, unproven).All(static hold => hold.IsExcused);
    }

    private async Task SaveCacheAsync(
        ISnapshotSource<TView> source, LogState state, Replayed<TView> now, ReadOnlyMemory<byte> cache)
    {
        var at = now.At;
        await audit.CheckEntriesAsync(state, now.Made);
        if (Decide(state, now) == SavePermit.Nothing)
        {
            return;
        }

        if (now.Made.IsPrivate || audit.ListHolds(state.Root, now.Made).Exists(HoldRules.NeedsPrivateCache))
        {
            cache = codec.Encode(at, codec.Decode(at.Next, cache).State, build.Id);
        }

        // Another activation may trim first, and a cache must never take the place of its snapshot.
        Take(source, now, await log.Trimmer.SaveSnapshotAsync(
            state.Root, at.Next, cache, trimBefore: null, stop, root => !TrimRules.IsTrimmed(root.First, at)));
    }

    private static void Take(ISnapshotSource<TView> source, Replayed<TView> now, LogRoot saved)
    {
        if (saved.Snapshot?.Index == now.At.Next)
        {
            (now.Made.SnapshotIndex, now.Made.IsSnapshotChecked) = (now.At.Next, true);
        }

        source.TakeSaved(new(saved));
    }

    /// <summary>Asks the rule, and reports its holds. What is held back is not due again at the next event.</summary>
    private SavePermit Decide(LogState state, Replayed<TView> now)
    {
        var holds = audit.ListHolds(state.Root, now.Made);
        var keepsAllEvents = !trims.AreWanted && !TrimRules.IsTrimmed(state.First, now.At);
        var permit = HoldRules.Decide(holds, keepsAllEvents);
        if (permit == SavePermit.Nothing)
        {
            (now.Made.Unsaved, now.Made.LacksLasting) = (default, false);
            reports.HeldBack(log.Name, holds.FindAll(static hold => !hold.IsExcused), isTrim: !keepsAllEvents);
        }
        else if (permit == SavePermit.PrivateCache)
        {
            reports.PrivateCache(typeof(TView), log.Name, holds.First(HoldRules.NeedsPrivateCache));
        }
        else if (!keepsAllEvents)
        {
            holds.ForEach(hold => reports.Excused(log.Name, hold));
        }

        return permit;
    }

    /// <returns>Null if the state would not come back as it is.</returns>
    private ReadOnlyMemory<byte>? TryEncode(Replayed<TView> now, bool isLasting)
    {
        var (view, at, made) = now;
        made.LacksLasting = false;
        try
        {
            var data = isLasting ? lasting.Encode(at, view) : codec.Encode(at, view);
            (made.Unsaved, made.BytesMin) = (default, data.Length / 2);
            return data;
        }
        catch (Exception failure)
        {
            // It may depend on the values, so try again, but ever more rarely.
            made.BytesMin = Math.Max(made.BytesMin, 2 * made.Unsaved.Bytes);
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
