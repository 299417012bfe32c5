using CasPaxos.Changes;
using CasPaxos.Records;

namespace CasPaxos;

/// <summary>A change or a read that a caller wants.</summary>
/// <param name="Id">The id of the operation, the same for every retry.</param>
/// <param name="Change">The change to apply.</param>
/// <param name="RetryPosition">
/// Null for a first request. For a retry after an unknown outcome: the <see cref="Outcome.Unknown.RetryPosition"/>,
/// which is the position of the register before the first request. All retries carry the same one. The proposer then
/// looks for the operation's id before it applies the operation (rule 12). It never applies the operation to a record
/// of a lower version (rule 19).
/// </param>
/// <param name="FirstPosition">
/// For a first request whose caller may send another one elsewhere before this one is answered: the position of the
/// register at that time, or an earlier one. A record that does not show all changes since then may hide that the other
/// request was applied, so this request is not applied to it. Null if no other request is sent before this one is
/// answered.
/// </param>
/// <param name="Overtaken">
/// True if an earlier request was overtaken, and this one starts from the position that the register had then. During
/// one call of such a distant caller, the register changes more often than the record's ids can show.
/// </param>
public sealed record Operation(
    OperationId Id,
    Change Change,
    Position? RetryPosition = null,
    Position? FirstPosition = null,
    bool Overtaken = false)
{
    /// <summary>
    /// The token of the caller's lock; null for none. A change that is applied makes it the fence of the register,
    /// which from then on refuses changes without such a token (rule 26). Reads ignore it.
    /// </summary>
    public FencingToken? Token { get; init; }

    /// <summary>
    /// True if the caller is normally the only writer of the register, and makes one change at a time, as a grain does.
    /// The record then keeps the ids of only its latest rounds, and fingerprints in place of the others. A retry is as
    /// safe as before. But if it was applied, and others have changed the register in more rounds since, its outcome
    /// stays unknown (rule 12). Default false.
    /// </summary>
    public bool IsSoleWriter { get; init; }

    /// <summary>
    /// How long the register lives after this call, at most 10,000 days. A put, a create and a compare-and-swap replace
    /// the register's deadline, and with null they remove it. An increment, an append and a custom change only give a
    /// deadline to a register that has none. Other changes ignore it. Silos delete the register when it is due.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>The <see cref="TimeToLive"/> with its stamp, which the proposer's host adds.</summary>
    internal Lifetime? Lifetime { get; init; }

    /// <summary>The host's last reading. A register that is due by it is deleted first (rule E8).</summary>
    internal ClockReading? Clock { get; init; }

    /// <summary>True to leave a compressed state in the outcome as it is, for a caller that writes it back.</summary>
    internal bool KeepsPacked { get; init; }

    /// <summary>
    /// The change as a grain storage has made it; null for other callers. Nobody alters its bytes, so they need no copy
    /// unless a decorator has replaced the change (rule 23).
    /// </summary>
    internal Change? OfStorage { get; init; }

    /// <summary>True for a first step of a grain. Nothing is lost if an overloaded silo refuses it (rule 24).</summary>
    internal bool IsActivation { get; init; }

    /// <summary>
    /// The same operation for a further request, after one whose outcome is not known. However many requests there are,
    /// the operation is applied at most once (rule 12).
    /// </summary>
    /// <param name="position">The position of the register before the first request.</param>
    public Operation Retry(Position position) =>
        this with { RetryPosition = position, FirstPosition = null, Overtaken = false };
}
