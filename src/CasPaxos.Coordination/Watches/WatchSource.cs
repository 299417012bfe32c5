using CasPaxos.Changes;
using CasPaxos.Records;
using CasPaxos.Registers;

namespace CasPaxos.Coordination.Watches;

/// <summary>One key, or all keys with a prefix.</summary>
internal readonly record struct WatchTarget(string Text, bool IsPrefix);

/// <summary>A register client that can learn of the changes of other processes.</summary>
internal interface IWatchable
{
    WatchSource CreateSource(ProcessContext process);
}

/// <summary>A source that can wait for one entry of a lock elsewhere, so that other hand-overs cost nothing.</summary>
internal interface ITurnSource
{
    /// <summary>Waits until an entry is granted or gone. It may return earlier.</summary>
    /// <returns>The latest state after the position; null if none was found.</returns>
    Task<ChosenState?> WaitForTurnAsync(
        RegisterKey key, Position after, Guid entry, TimeSpan wait, CancellationToken cancellationToken);
}

/// <summary>
/// Tells a <see cref="WatchHub"/> the states of registers. This class works with any register client. Subclasses add
/// the notices of acceptors, or the watches of a silo.
/// </summary>
internal class WatchSource(ProcessContext process)
{
    private int _isAttached;

    /// <summary>False if only periodic reads find the changes of other processes.</summary>
    public virtual bool HasNotices => false;

    protected ProcessContext Process => process;

    /// <summary>The proposers of this process; null if it has none.</summary>
    protected virtual RegisterClient? Proposers => process.Registers as RegisterClient;

    /// <summary>Reads a register, linearizably.</summary>
    /// <param name="key">The register.</param>
    /// <param name="mayWrite">
    /// False to fail if the acceptors disagree. Making them agree would take the ballot away from a writer.
    /// </param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Null if this attempt has failed.</returns>
    public virtual async Task<ChosenState?> ReadAsync(
        RegisterKey key, bool mayWrite, CancellationToken cancellationToken)
    {
        var proposers = Proposers;
        var outcome = await (mayWrite || proposers is null
            ? process.ExecuteAsync(key, new Change.Read(), cancellationToken)
            : proposers.Slots.PeekAsync(key));
        return outcome switch
        {
            Outcome.Applied { Current: { Exists: true } state } => new(key, state, state.ETag),
            Outcome.Applied { Position: { } exact } when proposers is not null => new(key, default, exact),

            // A service may report a later position than that of the read.
            Outcome.Applied read =>
                new(key, default, new(default, read.Position?.Version ?? RegisterRecord.VersionMax)),
            Outcome.Unavailable { Unreadable: true, Reason: var reason } =>
                throw new FormatException($"Register '{key}' cannot be read: {reason}"),
            _ => null,
        };
    }

    /// <summary>Tells the hub of all changes of a target from now on, as far as this source learns of them.</summary>
    /// <returns>A task that fails if the target cannot be watched.</returns>
    public virtual Task FollowAsync(WatchTarget target, WatchHub hub, CancellationToken until)
    {
        if (Proposers is { } proposers && Interlocked.Exchange(ref _isAttached, 1) == 0)
        {
            proposers.Hosts.Chosen += Tell;
            hub.Closed.UnsafeRegister(_ => proposers.Hosts.Chosen -= Tell, state: null);
        }

        return Task.CompletedTask;

        void Tell(RegisterKey key, RegisterRecord record) => hub.TakeState(new(key, record.View, record.Position));
    }
}
