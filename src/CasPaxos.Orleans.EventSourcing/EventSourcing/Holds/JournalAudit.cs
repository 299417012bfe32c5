using CasPaxos.Logs;
using CasPaxos.Logs.Rules;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// Finds what this build has not understood of a journal. It runs before a snapshot, and reads the stored data again,
/// so that an activation that saves nothing pays nothing.
/// </summary>
internal sealed class JournalAudit<TView, TEvent>(
    Log log, Replayer<TView, TEvent> replayer, RunningBuild build, CancellationToken stop)
    where TView : class, new()
    where TEvent : class
{
    /// <summary>Returns the holds that are known so far. It reads nothing.</summary>
    public List<TrimHold> ListHolds(LogRoot root, Provenance made)
    {
        EventKind[] kinds = [.. made.UnprovenKinds.Keys];
        foreach (var kind in kinds.Where(kind => !kind.IsProven && WasApplied(kind, root)))
        {
            replayer.TryOnNewState(kind, made);
        }

        return [.. made.Holds, .. ListMarkedHolds(root, kinds)];
    }

    /// <summary>Returns the holds that the marks of other builds decide.</summary>
    public IEnumerable<TrimHold> ListMarkedHolds(LogRoot root, EventKind[] unproven) => unproven
        .Where(static kind => !kind.IsProven).Select(kind => kind.Hold with { IsExcused = !WasApplied(kind, root) })
        .Distinct().Concat(build.Marks.FindHolds(root.Metadata).Where(hold => !build.IsAccepted(hold)));

    /// <summary>Asks what other builds have applied in any journal, if an event has had no effect here.</summary>
    public Task LearnEffectsAsync(Provenance made) => made.UnprovenKinds.Keys.Any(static kind => !kind.IsProven)
        ? build.Shared.ExchangeAsync(build.Effects!.Marks, stop)
        : Task.CompletedTask;

    /// <summary>Looks for lost members in the entries that another activation has written.</summary>
    public async Task CheckEntriesAsync(LogState state, Provenance made)
    {
        var (from, to) = (Math.Max(made.Unchecked.From, state.First), Math.Min(made.Unchecked.To, state.Next));
        if (from >= to)
        {
            return;
        }

        await foreach (var entry in log.ReadAsync(state, from, stop))
        {
            if (entry.Index >= to)
            {
                break;
            }

            var payload = EventRecords.PayloadOf(entry.Data);
            if (!EventRecords.IsOrigin(entry.Data))
            {
                AddAll(made, build.FindLosses<TEvent>(state, payload));
            }
            else if (!payload.IsEmpty)
            {
                AddAll(made, build.FindLosses<TView>(state, payload));
            }
        }

        made.MarkChecked(to);
    }

    /// <summary>Checks all that a lasting snapshot would replace.</summary>
    /// <param name="state">The log whose entries have made the grain's state.</param>
    /// <param name="at">The position of that state.</param>
    /// <param name="made">Gets the holds.</param>
    /// <param name="copy">Returns the state at that position. The grain's own changes during each wait.</param>
    public async Task CheckAllAsync(LogState state, EventPosition at, Provenance made, Func<TView> copy)
    {
        var needed = TrimRules.IsTrimmed(state.First, at) ? state.SnapshotIndex : null;
        if (needed is not null && (needed > made.SnapshotIndex || !made.IsSnapshotChecked)
            && await log.ReadSnapshotAsync(state, stop) is { } stored && LastingCodec<TView>.IsLasting(stored.Data))
        {
            AddAll(made, build.FindLosses<TView>(state, LastingCodec<TView>.PayloadOf(stored.Data)));
        }

        if (HoldRules.NeedsReplay(made.IsFromCache, made.SnapshotIndex, needed))
        {
            await CompareWithReplayAsync(state, made, copy(), usesSnapshot: needed is not null);
        }

        await CheckEntriesAsync(state, made);
        await LearnEffectsAsync(made); // The replay may have met further kinds.
    }

    private static void AddAll(Provenance made, IEnumerable<TrimHold> holds)
    {
        foreach (var hold in holds)
        {
            made.Add(hold);
        }
    }

    private bool WasApplied(EventKind kind, LogRoot root) => build.Effects!.Marks.WasApplied(kind, root.Metadata);

    private async Task CompareWithReplayAsync(LogState state, Provenance made, TView view, bool usesSnapshot)
    {
        var replay = await replayer.LoadAsync(state, usesSnapshot);
        await CheckEntriesAsync(state, replay.Made);
        AddAll(made, replay.Made.Holds);
        foreach (var (kind, raised) in replay.Made.UnprovenKinds)
        {
            made.UnprovenKinds.TryAdd(kind, raised);
        }

        var other = new TrimHold(HoldCause.OtherState, MemberLoss.NameOf(typeof(TView)));
        if (!build.IsAccepted(other) && StateGraph.FindDifference(replay.View, view) is not null)
        {
            // A field that differs between two replays, such as the time of day, does not come from the events.
            var again = await replayer.LoadAsync(state, usesSnapshot);
            var unstable = StateGraph.FindDifferences(replay.View, again.View);
            if (StateGraph.FindDifference(replay.View, view, unstable) is not null)
            {
                made.Add(other);
            }
        }

        made.MarkChecked(state.Next);
        made.IsFromCache = false;
    }
}
