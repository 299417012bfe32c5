using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What event sourcing logs. What affects all grains alike is not logged for each of them.</summary>
internal sealed partial class EventReports(ILogger logger)
{
    private const long OutagePeriodMilliseconds = 10_000;
    private const int ChecksMax = 100;

    /// <summary>By type of event, how many were read back.</summary>
    private readonly ConcurrentDictionary<Type, int> _checks = [];
    private readonly ConcurrentDictionary<(Type, bool IsSaving), bool> _reported = [];
    private long _quietUntil;

    public void Retrying(GrainId grain, Exception failure)
    {
        var (now, until) = (Environment.TickCount64, Interlocked.Read(ref _quietUntil));
        var isFirst = now >= until
            && Interlocked.CompareExchange(ref _quietUntil, now + OutagePeriodMilliseconds, until) == until;
        LogRetrying(isFirst ? LogLevel.Warning : LogLevel.Debug, grain, failure.Message);
    }

    public bool ShouldCheck(Type raised) => _checks.GetValueOrDefault(raised) < ChecksMax
        && _checks.AddOrUpdate(raised, 1, static (_, checks) => checks + 1) <= ChecksMax;

    public void Lossy(Type raised, Exception loss)
    {
        _checks[raised] = ChecksMax;
        LogLossy(raised, loss.Message);
    }

    public void NoSnapshot(Type state, string log, Exception failure) => LogNoSnapshot(
        _reported.TryAdd((state, true), true) ? LogLevel.Warning : LogLevel.Debug, state, log, failure.Message);

    public void SnapshotDiscarded(Type state, string log, Exception failure) => LogSnapshotDiscarded(
        _reported.TryAdd((state, false), true) ? LogLevel.Information : LogLevel.Debug, log, failure.Message);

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
        "Events of type {Type} are not stored as they are raised, so a replay may give another state. Make their " +
        "fields public, or set another GrainStorageSerializer. {Reason}")]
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
}
