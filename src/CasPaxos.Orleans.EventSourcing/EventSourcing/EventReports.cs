using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What event sourcing logs. What affects all grains alike is not logged for each of them.</summary>
internal sealed partial class EventReports(ILogger logger)
{
    private const long OutagePeriodMilliseconds = 10_000;
    private const long TrimPeriodMilliseconds = 600_000;
    private const int ChecksMax = 100;

    /// <summary>By type of event, how many were read back.</summary>
    private readonly ConcurrentDictionary<Type, long> _checks = [];
    private readonly ConcurrentDictionary<(Type, string Report), bool> _reported = [];
    private readonly ConcurrentDictionary<(HoldCause, string Name), bool> _reportedHolds = [];
    private readonly ConcurrentDictionary<TrimHold, bool> _reportedExcuses = [];
    private long _quietUntil;
    private long _trimsQuietUntil;

    public HeldJournals Held { get; } = new(TimeProvider.System);

    public void HeldBack(string log, IReadOnlyList<TrimHold> holds, bool isTrim)
    {
        foreach (var hold in holds.Where(one => isTrim || one.Cause == HoldCause.ApplyThrows))
        {
            var level = _reportedHolds.TryAdd((hold.Cause, hold.Name), true) ? LogLevel.Warning : LogLevel.Debug;
            LogHeldBack(level, hold.Failure, log, hold);
        }

        if (isTrim)
        {
            Held.Add(log, $"{holds[0]}");
        }
    }

    public void Excused(string log, TrimHold hold)
    {
        if (hold.Cause != HoldCause.UnknownFormat && _reportedExcuses.TryAdd(hold, true))
        {
            LogExcused(log, hold);
        }
    }

    public void PrivateCache(Type state, string log, TrimHold hold)
    {
        var level = Once(LogLevel.Information, state);
        LogPrivateCache(level, log, hold);
    }

    public void Retrying(GrainId grain, Exception failure)
    {
        var level = WarnOnceIn(OutagePeriodMilliseconds, ref _quietUntil);
        LogRetrying(level, grain, failure.Message);
    }

    public void NotTrimmed(string log, string reason)
    {
        var level = WarnOnceIn(TrimPeriodMilliseconds, ref _trimsQuietUntil);
        LogNotTrimmed(level, log, reason);
    }

    public bool ShouldCheck(Type raised) => _checks.GetValueOrDefault(raised) < ChecksMax;

    public void Checked(Type raised) => _checks.AddOrUpdate(raised, 1, static (_, checks) => checks + 1);

    /// <summary>Notes that an event could not be read, which may happen to any later one of its type.</summary>
    public void CheckAlways(Type raised) => _checks[raised] = long.MinValue;

    public void Lossy(Type raised, Exception loss)
    {
        if (_reported.TryAdd((raised, nameof(Lossy)), true))
        {
            LogLossy(raised, loss.Message);
        }
    }

    public void NoSnapshot(Type state, string log, Exception failure)
    {
        var level = Once(LogLevel.Warning, state);
        LogNoSnapshot(level, state, log, failure.Message);
    }

    public void NoLastingSnapshot(Type state, string log, Exception failure)
    {
        var level = Once(LogLevel.Warning, state);
        LogNoLastingSnapshot(level, state, log, failure.Message);
        Held.Add(log, $"GrainStorageSerializer would not keep the whole {state.Name}. Warning 4880 names the field.");
    }

    public void NotReplayed(Type state, string log)
    {
        var level = Once(LogLevel.Warning, state);
        LogNotReplayed(level, log, state);
    }

    public void SnapshotDiscarded(Type state, string log, Exception failure)
    {
        var level = Once(LogLevel.Information, state);
        LogSnapshotDiscarded(level, log, failure.Message);
    }

    private static LogLevel WarnOnceIn(long milliseconds, ref long quietUntil)
    {
        var (now, until) = (Environment.TickCount64, Interlocked.Read(ref quietUntil));
        return now >= until && Interlocked.CompareExchange(ref quietUntil, now + milliseconds, until) == until
            ? LogLevel.Warning
            : LogLevel.Debug;
    }

    private LogLevel Once(LogLevel level, Type state, [CallerMemberName] string report = "") =>
        _reported.TryAdd((state, report), true) ? level : LogLevel.Debug;

    [LoggerMessage(4860, LogLevel.Error,
        "Grain {Grain} cannot use its events, and is deactivated. {Unconfirmed} raised events stay unconfirmed.")]
    public partial void Failed(Exception failure, GrainId grain, int unconfirmed);

    [LoggerMessage(4861, LogLevel.Information,
        "Log {Log} has taken over what a built-in provider had stored in the grain's storage.")]
    public partial void TakenOver(string log);

    [LoggerMessage(4862, LogLevel.Warning,
        "A snapshot of log {Log} was not saved. No event is lost, and a later one will be tried. {Reason}")]
    public partial void SnapshotNotSaved(string log, string reason);

    [LoggerMessage(4863, LogLevel.Warning,
        "Log {Log} is cleared, but its old events still take space. The next activation deletes them. {Reason}")]
    public partial void NotDeleted(string log, string reason);

    [LoggerMessage(4868, LogLevel.Warning,
        "Log {Log} was imported, restored or deleted while its grain was active. The grain has loaded its state " +
        "again, and continues at version {Version} instead of {FormerVersion}.")]
    public partial void Replaced(string log, int formerVersion, int version);

    [LoggerMessage(4867, LogLevel.Warning,
        "The application's own serializer or settings do not store events of type {Type} as they are raised, so a " +
        "replay may give another state. Make their fields public, or use the default serializer. {Reason}")]
    private partial void LogLossy(Type type, string reason);

    [LoggerMessage(EventId = 4864, Message = "Grain {Grain} waits for its log, and tries again. {Reason}")]
    private partial void LogRetrying(LogLevel level, GrainId grain, string reason);

    [LoggerMessage(EventId = 4865, Message =
        "State {State} gets no snapshot, so activations such as that of log {Log} replay more events. Let Orleans' " +
        "serializer keep all of its fields, with [GenerateSerializer] and [Id]. {Reason}")]
    private partial void LogNoSnapshot(LogLevel level, Type state, string log, string reason);

    [LoggerMessage(EventId = 4866, Message =
        "The snapshot of log {Log} is not used, so events are replayed. {Reason}")]
    private partial void LogSnapshotDiscarded(LogLevel level, string log, string reason);

    [LoggerMessage(EventId = 4880, Message =
        "Journals with the state {State}, such as log {Log}, are not trimmed, because GrainStorageSerializer would " +
        "not keep the whole state. Make its fields public, with setters. {Reason}")]
    private partial void LogNoLastingSnapshot(LogLevel level, Type state, string log, string reason);

    [LoggerMessage(EventId = 4881, Message = "Journals such as log {Log} are not trimmed for now. {Reason}")]
    private partial void LogNotTrimmed(LogLevel level, string log, string reason);

    [LoggerMessage(EventId = 4882, Message =
        "SnapshotVersion has changed, but trimmed journals such as log {Log} cannot be replayed. Their state {State} " +
        "keeps the effect that the old events had. If that effect is wrong, raise an event that corrects it. If you " +
        "have only added a field, nothing needs to be done.")]
    private partial void LogNotReplayed(LogLevel level, string log, Type state);

    [LoggerMessage(EventId = 4900, Message =
        "Journals such as log {Log} are not trimmed and get no new snapshot, because this application version has " +
        "not understood all of their data. Nothing is lost. {Reason}")]
    private partial void LogHeldBack(LogLevel level, Exception? failure, string log, TrimHold reason);

    [LoggerMessage(EventId = 4901, Message =
        "Only this application version will use the snapshots of journals such as log {Log}, so the next one replays " +
        "their events. {Reason}")]
    private partial void LogPrivateCache(LogLevel level, string log, TrimHold reason);

    [LoggerMessage(4902, LogLevel.Information,
        "Trims of journals such as log {Log} delete events that have no effect. {Reason}")]
    private partial void LogExcused(string log, TrimHold reason);
}
