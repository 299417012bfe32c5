using CasPaxos.Logs;
using Orleans.Serialization;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>Puts together what one activation needs for its journal.</summary>
internal sealed class JournalParts<TView, TEvent>
    where TView : class, new()
    where TEvent : class
{
    private readonly Log _log;
    private readonly RunningBuild _build;
    private readonly JournalAudit<TView, TEvent> _audit;
    private readonly EventReports _reports;
    private readonly CancellationToken _stop;

    public JournalParts(
        Log log,
        CasPaxosLogConsistencyOptions options,
        Serializer binary,
        RunningBuild build,
        Action<TView, TEvent> apply,
        AgeClock clock,
        EventReports reports,
        CancellationToken stop)
    {
        (_log, _build, _reports, _stop) = (log, build, reports, stop);
        var codec = new SnapshotCodec<TView>(binary, options.SnapshotVersion);
        var lasting = new LastingCodec<TView>(
            build.Serializer, options.FormerSerializers, options.SnapshotVersion, build.Inspector);
        var trims = new Trims(log, new(options.KeepEvents, options.KeepEventsFor), clock, reports, stop);
        Records = new(build.Serializer, build.Inspector);
        Replayer = new(log, Records, codec, lasting, build, apply, reports, stop);
        _audit = new(log, Replayer, build, stop);
        Snapshots = new(log, codec, lasting, trims, _audit, build, options.SnapshotEvents, reports, stop);
    }

    public EventRecords Records { get; }

    public Replayer<TView, TEvent> Replayer { get; }

    public Snapshots<TView, TEvent> Snapshots { get; }

    public EventLog<TView, TEvent> Open(BuiltInLog<TView, TEvent>? builtIn = null) =>
        new(_log, Records, Replayer, Snapshots, _build.Marks, builtIn, _reports, _stop);

    /// <summary>Loads the journal, and returns what would hold a trim back. It writes nothing.</summary>
    /// <exception cref="OrleansException">The grain would be refused.</exception>
    public async Task<IReadOnlyList<TrimHold>> RehearseAsync()
    {
        if (await _log.GetStateAsync(_stop) is not { Next: > 0 } state)
        {
            return [];
        }

        var (view, at, made) = await Replayer.LoadAsync(state, Snapshots.AreUsed);
        await _audit.CheckAllAsync(state, at, made, () => view);
        return _audit.ListHolds(state.Root, made);
    }
}
