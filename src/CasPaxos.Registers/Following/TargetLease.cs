using CasPaxos.Following;

namespace CasPaxos.Registers.Following;

/// <summary>
/// Chooses the one follower that writes a target. The stamp is the lease: its holder keeps replacing it, and the others
/// measure how long it stays the same. That only saves work. Safety comes from the check in each commit (rule Q5).
/// </summary>
/// <param name="cluster">Gives time and random numbers.</param>
/// <param name="target">The target.</param>
/// <param name="definition">What this follower would write.</param>
/// <param name="patience">How long another follower may be silent; zero to take the target at once.</param>
internal sealed class TargetLease(
    IFollowedCluster cluster, IFollowerTarget target, TargetDefinition definition, TimeSpan patience)
{
    public static readonly TimeSpan UsualPatience = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan Renewal = TimeSpan.FromSeconds(2);

    private const int DoublingsMax = 5;

    private long _seenAt;
    private long? _held;
    private long? _sent;

    /// <summary>Each doubles the patience. Otherwise two slow followers would overtake each other forever.</summary>
    private int _losses;

    /// <summary>The head that was read or written last.</summary>
    public TargetHead? Head { get; private set; }

    /// <summary>For how long this follower has seen the same stamp.</summary>
    public TimeSpan Unchanged => cluster.Time.GetElapsedTime(_seenAt);

    /// <summary>How often this follower has tried to take the target.</summary>
    public int Claims { get; private set; }

    public bool IsRenewalDue => Unchanged >= Renewal;

    /// <summary>Reads the head. True if nobody has written the target since this follower's last commit.</summary>
    /// <exception cref="TargetRefusedException">This follower must not write the target.</exception>
    public async Task<bool> IsHeldAsync(CancellationToken stop)
    {
        var found = await target.ReadHeadAsync(stop);
        if (found?.Stamp != Head?.Stamp)
        {
            _seenAt = cluster.Time.GetTimestamp();
        }

        Head = found;
        return found?.FindRefusal(definition) is { } refusal
            ? throw new TargetRefusedException(refusal, found.Definition, definition)
            : found is { State: TargetState.Followed } && found.Stamp == _held;
    }

    /// <summary>Takes the target, unless another follower of the same definition is at work.</summary>
    public async Task<bool> TryClaimAsync(CancellationToken stop)
    {
        if (Head is { State: TargetState.Followed } && Head.Definition == definition && Head.Stamp != _sent
            && Unchanged < patience * (1 << Math.Min(_losses, DoublingsMax)))
        {
            return false;
        }

        Claims++;
        return await TrySwapAsync(TargetHead.Claim(Head, definition, cluster.NextRandom()), [], stop);
    }

    /// <exception cref="FollowerOvertakenException">Another follower has written the target.</exception>
    public async Task CommitAsync(JournalPositions positions, IReadOnlyList<KeyChange> changes, CancellationToken stop)
    {
        var next = Head! with { Stamp = cluster.NextRandom(), Positions = positions };
        if (!await TrySwapAsync(next, changes, stop))
        {
            _losses++;
            throw new FollowerOvertakenException();
        }
    }

    /// <summary>Renews, releases or closes the target. False if this follower does not hold it.</summary>
    public async Task<bool> TrySetStateAsync(TargetState state, CancellationToken stop) =>
        Head is { State: TargetState.Followed } && Head.Stamp == _held
        && await TrySwapAsync(Head with { Stamp = cluster.NextRandom(), State = state }, [], stop);

    /// <summary>Saves the next follower its wait, if the target answers soon. Never throws.</summary>
    public async Task ReleaseAsync()
    {
        using var limit = new CancellationTokenSource(Renewal, cluster.Time);
        await ((Task)TrySetStateAsync(TargetState.Released, limit.Token))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<bool> TrySwapAsync(TargetHead next, IReadOnlyList<KeyChange> changes, CancellationToken stop)
    {
        _sent = next.Stamp;
        if (await target.TryCommitAsync(Head?.Stamp, next, changes, stop) is not { } failed)
        {
            return false;
        }

        (Head, _held, _seenAt) = (next with { FailedKeys = failed }, next.Stamp, cluster.Time.GetTimestamp());
        return true;
    }
}

internal sealed class FollowerOvertakenException() : Exception("Another follower has written the target.");

internal sealed class TargetRefusedException(TargetRefusal reason, TargetDefinition found, TargetDefinition own)
    : Exception(reason switch
    {
        TargetRefusal.Closed => "The mirror was closed by --final, and Orleans may have changed its rows since.",
        TargetRefusal.OtherSource =>
            $"The tables were filled from the service '{found.Service}' of cluster {found.Cluster}, and this is " +
            $"'{own.Service}' of cluster {own.Cluster}. If this cluster has replaced that one, as after a restore, " +
            "stop all other clusters that use these tables, and delete their row in caspaxos_followers. Otherwise " +
            "name another database.",
        TargetRefusal.NewerVersion =>
            $"The tables have version {found.Version} of the mapping, so version {own.Version} does not write them. " +
            $"To roll a mapping back, deploy it with a version above {found.Version}.",
        _ => $"The tables were filled from {found.Shape}, and would now be filled from {own.Shape}. If you mean " +
            "that, raise the version of the projection, or delete the mirror's row in caspaxos_followers.",
    })
{
    public TargetRefusal Reason => reason;
}
