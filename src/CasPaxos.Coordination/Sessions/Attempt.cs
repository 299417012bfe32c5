using CasPaxos.Changes;
using CasPaxos.Locks;

namespace CasPaxos.Coordination.Sessions;

/// <summary>One entry in the queue of a lock, from its join to its removal (rule 28).</summary>
internal sealed class Attempt(LockContext context, RegisterKey key, Claim claim, LockOptions options)
{
    /// <summary>A refusal shows the current queue, so the second swap usually fits.</summary>
    private const int SwapsMax = 2;

    private readonly ProcessContext _process = context.Process;
    private Joined _joined;

    /// <summary>What is known about the entry.</summary>
    private enum Joined
    {
        No,
        Yes,

        /// <summary>The entry may arrive at any later time, even after its removal.</summary>
        Unknown,
    }

    public RegisterKey Key => key;

    public Claim Claim => claim;

    /// <summary>The latest state of the lock that this attempt has seen.</summary>
    public Snapshot State { get; set; }

    /// <summary>The version of the grant, if the write that added the entry has also made it a holder.</summary>
    public long? GrantedAtOnce { get; private set; }

    private LockEntry Entry =>
        new(claim.Id, claim.Session.Id, claim.Session.Record.Owner, options.HoldersMax, options.Value);

    /// <returns>Null if the entry was added.</returns>
    public Task<RefusalReason?> JoinAsync(bool waits) => AddAsync(LockQueue.Join(Entry, waits));

    public long? FindGrant(IReadOnlyList<LockEntry> entries) =>
        entries.FirstOrDefault(entry => entry.Id == claim.Id)?.GrantedAt;

    /// <summary>Releases the lock. If possible, the same write adds the entry of a successor. Does not throw.</summary>
    /// <returns>False if the lock had been lost.</returns>
    public async Task<bool> ReleaseAsync(LocalQueue.Waiter? successor)
    {
        var wasHeld = claim.IsValid;
        var next = successor is not null && wasHeld && claim.Session.TryClaim() is { } fresh
            ? new Attempt(context, key, fresh, successor.Options)
            : null;
        var refusal = next is null ? RefusalReason.ETagMismatch : await TryAsync(() => next.ReplaceAsync(this));
        successor?.Passed!.SetResult(refusal is null ? next : null);
        if (refusal is not null && next is not null)
        {
            _ = Detached.Start(next.AbandonAsync);
        }

        return (refusal is null or RefusalReason.Custom ? Settle(refusal) : await LeaveAsync()) && wasHeld;
    }

    /// <summary>Ends an attempt that has not got the lock. A slow removal goes on in the background.</summary>
    public Task AbandonAsync()
    {
        claim.Session.Drop(claim.Id, mayRemain: _joined == Joined.Unknown);
        return _joined == Joined.No ? Task.CompletedTask : _process.CleanUpAsync(LeaveAsync);
    }

    /// <summary>Has no token, because an abandoned request would stay in the record of the session for good.</summary>
    private async Task<RefusalReason?> AddAsync(Change change)
    {
        _joined = Joined.Unknown;
        var outcome = await _process.ExecuteAsync(key, change, CancellationToken.None);
        _joined = outcome is Outcome.Applied ? Joined.Yes : outcome is Outcome.Unknown ? Joined.Unknown : Joined.No;
        (State, var refusal) = _process.AnswerOrThrow(key, outcome);
        GrantedAtOnce = outcome is Outcome.Applied { Recovered: false } ? FindGrant(LockQueue.Read(State)) : null;
        return refusal;
    }

    private async Task<RefusalReason?> ReplaceAsync(Attempt holder)
    {
        State = holder.State;
        for (var i = 0; i < SwapsMax && LockQueue.Replace(State, holder.Claim.Id, Entry) is { } swap; i++)
        {
            if (await AddAsync(swap) is null)
            {
                return null;
            }
        }

        return RefusalReason.ETagMismatch;
    }

    /// <returns>False if the entry was not in the queue.</returns>
    private async Task<bool> LeaveAsync() => Settle(await TryAsync(RemoveAsync));

    private async Task<RefusalReason?> RemoveAsync() =>
        (await _process.ExecuteOrThrowAsync(key, LockQueue.Leave([claim.Id]), CancellationToken.None)).Refusal;

    /// <returns><see cref="RefusalReason.Custom"/> for any failure.</returns>
    private async Task<RefusalReason?> TryAsync(Func<Task<RefusalReason?>> remove)
    {
        var removing = context.Releases.RunAsync(key, remove, CancellationToken.None);
        await ProcessContext.IgnoreFailureAsync(removing);
        return removing.IsCompletedSuccessfully ? await removing : RefusalReason.Custom;
    }

    private bool Settle(RefusalReason? refusal)
    {
        claim.Session.Drop(claim.Id, mayRemain: false);
        if (refusal is not (null or RefusalReason.Absent))
        {
            _ = Detached.Start(WithdrawAsync);
        }

        return refusal != RefusalReason.Absent;
    }

    /// <summary>While the record of the session is full, the removal is repeated instead.</summary>
    private async Task WithdrawAsync()
    {
        while (!claim.Session.TryWithdraw(claim.Id))
        {
            await _process.PauseAsync(10 * ProcessContext.RetryDelay, CancellationToken.None);
            if (await TryAsync(RemoveAsync) is null or RefusalReason.Absent)
            {
                return;
            }
        }
    }
}
