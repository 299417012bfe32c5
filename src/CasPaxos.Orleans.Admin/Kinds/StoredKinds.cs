using CasPaxos.Logs;
using CasPaxos.Orleans.Streaming;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Every kind of register that the providers write. Undo, forget, the rehearsal, the mirror, a restore and the console
/// ask this catalogue what a key is. docs/internals/architecture.md says how to add a kind. Pure.
/// </summary>
internal static class StoredKinds
{
    private const string OfStreams = "stream queues and dead letters";

    public static GrainKind States { get; } = new GrainStateKind();

    public static GrainKind Events { get; } = new EventLogKind();

    public static GrainKind Journals { get; } = new JournalKind();

    public static GrainKind Reminders { get; } = new ReminderKind();

    public static SharedKind Queues { get; } = new(
        OfStreams,
        LogKeys.Prefix + ProviderName.AllQueues,
        "The queues of streams keep its events for RetentionAge, and its subscriptions stay.")
    {
        IsMadeAtStart = true,
    };

    public static SharedKind DeadLetters { get; } = new(
        OfStreams,
        LogKeys.Prefix + ProviderName.AllLetters,
        "The dead letters of streams may have its events, until they are deleted.");

    public static SharedKind JobShards { get; } = new JobShardKind();

    public static StoredKind StuckConsumers { get; } = new BookkeepingKind(OfStreams, LogKeys.Prefix + StuckName.All);

    public static StoredKind Moves { get; } = new MoveKind();

    /// <summary>The logs of Orleans' providers that no kind has. A later release may have written them.</summary>
    public static StoredKind Unknown { get; } = new ForeignKind("logs", LogKeys.Prefix + "orleans/");

    /// <summary>The application's own logs.</summary>
    public static StoredKind Logs { get; } = new ForeignKind("logs", LogKeys.Prefix);

    /// <summary>The application's own registers.</summary>
    public static StoredKind Registers { get; } = new ForeignKind("registers", "");

    /// <summary>A key has the first kind that fits. So a kind stands before those that contain it.</summary>
    public static IReadOnlyList<StoredKind> All { get; } =
    [
        Moves,
        Reminders,
        .. ReservedKeys.OfProcesses.Select(
            static prefix => new BookkeepingKind("registers", prefix) { IsOfProcesses = true }),
        Queues,
        DeadLetters,
        StuckConsumers,
        new BookkeepingKind(OfStreams, LogKeys.Prefix + ProviderName.AllNewSubscriptions),
        new BookkeepingKind(OfStreams, LogKeys.Prefix + ProviderName.AllTurns) { IsMadeAtStart = true },
        new BookkeepingKind(OfStreams, LogKeys.Prefix + ProviderName.AllGrowths) { IsMadeAtStart = true },
        Events,
        JobShards,
        Journals,
        Unknown,
        Logs,
        States,
        Registers,
    ];

    public static IReadOnlyList<GrainKind> OfGrains { get; } = [.. All.OfType<GrainKind>()];

    /// <summary>Judges by the key alone. So an application's own register may be taken for a state.</summary>
    public static StoredKind Of(string key) => All.First(kind => kind.Has(key));
}
