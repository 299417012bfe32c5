namespace CasPaxos.Orleans.Health;

/// <summary>
/// Health of one use of registers in this process: the register service, or a provider's own databases. The data of the
/// health check contains one for each name.
/// </summary>
/// <param name="HasQuorum">
/// True if enough slots serve for every operation. With several teams, this is the quorum of team 0.
/// </param>
/// <param name="Slots">The slots, in their order; empty if none answered.</param>
/// <param name="Problem">Why the state of the slots is not known; null if it is.</param>
/// <param name="ClusterId">The id of the cluster of acceptors; null if not known.</param>
/// <param name="Epoch">Its configuration epoch; null if not known.</param>
public sealed record RegisterHealth(
    bool HasQuorum,
    IReadOnlyList<SlotHealth> Slots,
    string? Problem = null,
    Guid? ClusterId = null,
    long? Epoch = null)
{
    internal const string EvictionsName = "evictions";

    /// <summary>
    /// True if a quorum serves, but some slot does not or has a warning. The loss of another slot may then stop all
    /// operations. In the entry <c>backup</c>, true if a backup is overdue, dated in the future, or no consistent
    /// snapshot. In the entry <c>continuous-backup</c>, also if its last step has failed. The entry
    /// <c>clock</c> exists only while the clock of this silo differs from others, or keeps grains from activating. With
    /// several teams, also true if some of them have no quorum, and others do. An entry <c>expiry of STORAGE</c> exists
    /// only while the expiry of that storage's states rests or fails, and the entry <c>jobs</c> only while a
    /// background job keeps failing. The entry <c>evictions</c> exists while the eviction of a silo is refused,
    /// and the entry <c>features</c> while the silo has features that cannot work on replicas in grain storage. The
    /// entry <c>replicas</c> exists while the settings name three or more replicas, but the cluster has one or two.
    /// An entry <c>streams of PROVIDER</c> exists while a queue of that provider makes no progress.
    /// </summary>
    public bool IsDegraded => IsUsable
        && (Backup is { Degrades: true } || Clock is not null || Expiry is not null || Jobs is not null
            || Evictions is not null || Features is not null || Replicas is not null || Streams is not null
            || Slots.Any(slot => !slot.Reachable || (slot.Warning ?? slot.Store?.Warning) is not null));

    /// <summary>The teams, in their order; null unless there are several.</summary>
    public IReadOnlyList<TeamHealth>? Teams { get; init; }

    /// <summary>In the entries <c>backup</c> and <c>continuous-backup</c>, their state; otherwise null.</summary>
    public BackupHealth? Backup { get; init; }

    /// <summary>True in the entry <c>store</c> if the store of this node does not serve.</summary>
    public bool OwnStoreFails { get; init; }

    /// <summary>Why the quorum would be in danger if one more node or database stopped; null if it would not.</summary>
    public string? StopObstacle { get; init; }

    /// <summary>True if this use of registers keeps its quorum when any one node or database stops.</summary>
    public bool MayStop => HasQuorum && StopObstacle is null;

    /// <summary>In the entry <c>clock</c>, what is wrong; otherwise null.</summary>
    internal ClockHealth? Clock { get; init; }

    /// <summary>In the entries of expiry, why no state expires; otherwise null.</summary>
    internal string? Expiry { get; init; }

    /// <summary>In the entry <c>jobs</c>, which of them keep failing; otherwise null.</summary>
    internal string? Jobs { get; init; }

    /// <summary>In the entry <c>evictions</c>, which silos are kept, and why; otherwise null.</summary>
    internal string? Evictions { get; init; }

    /// <summary>In the entry <c>features</c>, which of them cannot work, and why; otherwise null.</summary>
    internal string? Features { get; init; }

    /// <summary>In the entry <c>replicas</c>, how many the cluster lacks; otherwise null.</summary>
    internal string? Replicas { get; init; }

    /// <summary>In the entries of streams, which queues make no progress; otherwise null.</summary>
    internal string? Streams { get; init; }

    /// <summary>
    /// True if any registers can be used. All silos see the same sick team, so taking them out of service would stop
    /// the other teams too.
    /// </summary>
    internal bool IsUsable => HasQuorum || Teams?.Any(static team => team.ServesRegisters) == true;

    /// <summary>Describes the problems and the warnings; empty if there are none.</summary>
    public override string ToString() => Problem ?? Clock?.Warning ?? Expiry ?? Jobs ?? Evictions ?? Features
        ?? Replicas ?? Streams ?? Backup?.ToString()
        ?? string.Join(' ', TeamHealth.ProblemsOf(Teams).Concat(Slots.Select(FindProblem).OfType<string>()));

    private static string? FindProblem(SlotHealth slot) => slot.Reachable
        ? NodeTable.FindHealthWarning(slot, TimeProvider.System.GetUtcNow())
        : $"Replica {slot.Slot}: {slot.Problem}";
}
