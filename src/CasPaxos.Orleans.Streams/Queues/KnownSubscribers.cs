using System.Collections.Concurrent;
using CasPaxos.Logs;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The grain classes that subscribe implicitly, with those that no running silo has (rule F15). Orleans knows only the
/// running ones, and takes the events of others for delivered. The metadata of an empty log keeps the list through a
/// restart of all silos. Only an operator removes an absent class from it. Safe for concurrent use.
/// </summary>
internal sealed partial class KnownSubscribers(
    StreamHost host, GrainBindingsResolver running, GrainPresence presence, ILogger<KnownSubscribers> logger)
{
    /// <summary>Others may have seen a class that this silo has missed, or an operator may have removed one.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<GrainType, Attendance> _reported = [];

    /// <summary>What this silo has learnt, and not stored yet. Null removes a class.</summary>
    private readonly Dictionary<string, string?> _unsaved = [];
    private Dictionary<string, string> _records = [];
    private volatile GrainBindings[] _classes = [];
    private MajorMinorVersion? _seen;
    private Task _looking = Task.CompletedTask;
    private long _lookedAt;

    /// <summary>The versions of the membership at the beginning of the running look, and of the last one.</summary>
    private long _lookingWith = long.MinValue;
    private long _lookedWith = long.MinValue;
    private int _failures;

    /// <summary>The classes. It is another array after each change.</summary>
    public GrainBindings[] Classes
    {
        get
        {
            lock (_gate)
            {
                if (running.GetAllBindings().Version != _seen)
                {
                    Adopt(_records);
                }

                return _classes;
            }
        }
    }

    private long Members => running.GetAllBindings().Version.Major;

    private Log Log => host.Logs.GetLog(host.Provider.SubscriberLog);

    /// <summary>Reads the list before the agents start, and adds the classes of this silo.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var state = await ReadAsync(cancellationToken);
        await TryAsync(() => SaveAsync(state, cancellationToken));
    }

    /// <summary>Compares the list with the stored one, if that is due. The task of that look never fails.</summary>
    public Task RefreshAsync()
    {
        lock (_gate)
        {
            var members = Members;
            if (_looking.IsCompleted && (members != _lookedWith || (_unsaved.Count > 0 && _failures == 0)
                || host.Time.GetElapsedTime(_lookedAt) >= LookInterval))
            {
                (_looking, _lookingWith) = (Detached.Run(() => TryAsync(LookAsync)), members);
            }

            return _looking;
        }
    }

    /// <summary>
    /// Waits for a look that has begun since the last change of the membership. A silo stores its classes before it is
    /// active, but its manifest arrives only afterwards.
    /// </summary>
    public async Task CatchUpAsync()
    {
        for (var members = Members; Volatile.Read(ref _lookedWith) < members;)
        {
            await RefreshAsync();
        }
    }

    /// <summary>Decides about the events of a consumer. It may also be an explicit subscriber.</summary>
    public Attendance Judge(GrainId consumer)
    {
        if (presence.FindAbsence(consumer.Type) is not { } absence)
        {
            _reported.TryRemove(consumer.Type, out _);
            return Attendance.Present;
        }

        var attendance = absence < presence.Patience ? Attendance.Awaited : Attendance.GivenUp;
        if (_reported.GetValueOrDefault(consumer.Type) != attendance)
        {
            _reported[consumer.Type] = attendance;
            LogAbsent(
                host.Provider.Name,
                consumer.Type,
                attendance == Attendance.Awaited
                    ? FormattableString.Invariant($"wait for up to {presence.Patience.TotalMinutes:0} minutes")
                    : "become dead letters",
                host.Provider.SubscriberLog);
        }

        return attendance;
    }

    private async Task LookAsync() => await SaveAsync(await ReadAsync(CancellationToken.None), CancellationToken.None);

    private async Task<LogState?> ReadAsync(CancellationToken cancellationToken)
    {
        var state = await Log.GetStateAsync(cancellationToken);
        lock (_gate)
        {
            Adopt(state?.Metadata ?? new Dictionary<string, string>());
        }

        return state;
    }

    /// <summary>If another silo has written meanwhile, the changes stay for the next look.</summary>
    private async Task SaveAsync(LogState? read, CancellationToken cancellationToken)
    {
        Dictionary<string, string> records;
        KeyValuePair<string, string?>[] changes;
        lock (_gate)
        {
            (records, changes) = (_records, [.. _unsaved]);
        }

        var isStored = Array.TrueForAll(changes, one => read?.Metadata.GetValueOrDefault(one.Key) == one.Value)
            || (read is null
                ? (await Log.CreateAsync(records, cancellationToken)).Created
                : (await Log.SetMetadataAsync(records, read.MetadataETag, cancellationToken)).Applied);
        lock (_gate)
        {
            foreach (var (type, _) in changes.Where(one => isStored && _unsaved.Contains(one)))
            {
                _unsaved.Remove(type);
            }
        }
    }

    private async Task TryAsync(Func<Task> work)
    {
        try
        {
            await work();
            _failures = 0;
        }
        catch (Exception failure)
        {
            var level = ++_failures % 10 == 0 ? LogLevel.Warning : LogLevel.Debug;
            LogNotStored(level, host.Provider.Name, failure.Message);
        }

        lock (_gate)
        {
            (_lookedAt, _lookedWith) = (host.Time.GetTimestamp(), _lookingWith);
        }
    }

    /// <summary>A running class overrules its record, because it may have other subscriptions by now.</summary>
    private void Adopt(IReadOnlyDictionary<string, string> earlier)
    {
        (_seen, var grains) = running.GetAllBindings();
        foreach (var grain in grains.Values)
        {
            var (type, record) = ($"{grain.GrainType}", SubscriberRecord.Write(grain));
            if (record != _unsaved.GetValueOrDefault(type, earlier.GetValueOrDefault(type)))
            {
                _unsaved[type] = record;
            }
        }

        var records = earlier.Where(one => !_unsaved.ContainsKey(one.Key)).ToDictionary();
        foreach (var (type, record) in _unsaved.Where(static one => one.Value is not null))
        {
            records[type] = record!;
        }

        if (records.Count != _records.Count || records.Except(_records).Any())
        {
            _records = records;
            _classes =
                [.. records.Select(static one => SubscriberRecord.Read(one.Key, one.Value)).OfType<GrainBindings>()];
        }
    }

    [LoggerMessage(4847, LogLevel.Warning,
        "No running silo has the grain type '{GrainType}', so its events from the stream provider '{Provider}' " +
        "{Fate}. Start a silo that has it. If it was an implicit subscriber and you have removed it, run " +
        "'caspaxos log delete {Log} --force' with --direct.")]
    private partial void LogAbsent(string provider, GrainType grainType, string fate, string log);

    [LoggerMessage(
        EventId = 4849,
        Message = "The stream provider '{Provider}' cannot read or store its list of implicit subscribers. {Problem}")]
    private partial void LogNotStored(LogLevel level, string provider, string problem);
}
