namespace CasPaxos.Acceptors;

/// <summary>
/// The state from which an acceptor decides: the epoch and the floors of its database, and the row of one register.
/// </summary>
/// <param name="Epoch">The configuration epoch that the database serves.</param>
/// <param name="Floor">The greatest ballot, promised or accepted, that the database has ever erased (rule 16).</param>
/// <param name="Row">The row of the register; null if there is none.</param>
/// <param name="VersionFloor">The greatest version of a tombstone that the database has ever erased (rule 19).</param>
public readonly record struct AcceptorState(
    long Epoch, Ballot Floor, AcceptorRow? Row, long VersionFloor = 0)
{
    /// <summary>
    /// True if the store is no member of the cluster any more. It then serves nothing, but still names the epoch.
    /// </summary>
    public bool IsRemoved { get; init; }

    /// <summary>True if the map gives the register to other teams (rule P1). <see cref="For"/> sets it.</summary>
    internal bool IsForeign { get; init; }

    /// <summary>Tells if a key belongs to other teams; null if the cluster has no map.</summary>
    internal Func<RegisterKey, bool>? Excludes { get; init; }

    /// <summary>
    /// The current promise. A missing row may have been erased, so it counts as a promise of the floor.
    /// </summary>
    public Ballot Promised => Row?.Promised ?? Floor;

    /// <summary>The ballot accepted last; zero if none.</summary>
    public Ballot Accepted => Row?.Accepted ?? Ballot.Zero;

    /// <summary>
    /// The greatest ballot that can ever have been accepted here for the register. Accepted ballots only rise. If
    /// nothing is accepted now, a row may have been erased, and its ballot was not above the floor. If a ballot is
    /// accepted now, it is above the floor of every earlier erasure. So a refusal with this value proves that no copy
    /// of an accept above it was ever accepted, however often it was delivered (rule 22).
    /// </summary>
    public Ballot AcceptedAtMost => Accepted.IsZero ? Floor : Accepted;

    /// <summary>
    /// The version floor for replies; 0 if a ballot is accepted. A row that holds only a promise must not hide the
    /// floor, because the register may have been erased before that promise (rule 19).
    /// </summary>
    public long AbsentAt => Accepted.IsZero ? VersionFloor : 0;

    /// <summary>Returns the state of a register in this store.</summary>
    internal AcceptorState For(RegisterKey key, AcceptorRow? row) =>
        this with { Row = row, IsForeign = Excludes?.Invoke(key) == true };
}
