using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Rejoining;

/// <summary>A store whose replica can rejoin after its server was promoted or restored.</summary>
internal interface IRejoinableStore : ISlotStore
{
    /// <summary>Prepares the access. It connects to nothing yet.</summary>
    IRejoinTables OpenForRejoin();
}

/// <summary>
/// The tables of a replica that does not serve, with the rights of a silo. They make no decisions: see
/// <see cref="Rejoiner"/>. A call with a claim fails unless the store has that claim, in its start (rule R2). Each
/// failure is an <see cref="AcceptorUnavailableException"/>.
/// </summary>
internal interface IRejoinTables : IDisposable
{
    /// <summary>Why a store with a claim does not serve. Processes of all releases show this text.</summary>
    const string Rejoining =
        "it is rejoining after its server was promoted or restored, and serves again when the silos have compared " +
        "its rows with the other replicas. 'caspaxos cluster auto' shows whether that is turned off.";

    /// <summary>Examines the database over a new connection. An open one may still lead to the former server.</summary>
    /// <returns>Null unless the database holds a replica that cannot serve as it is.</returns>
    Task<RejoinCandidate?> ExamineAsync(CancellationToken cancellationToken);

    /// <summary>Returns the marks that the store knows of another replica.</summary>
    Task<IReadOnlyList<OpeningMark>> RecallAsync(Guid other, CancellationToken cancellationToken);

    /// <summary>Returns the row of a register, if the store has this start. Its promise may be missing.</summary>
    /// <remarks>Only a store that reports <see cref="RejoinCandidate.IsPromoted"/> is asked.</remarks>
    Task<AcceptorRow?> ReadAsync(string start, RegisterKey key, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    /// <summary>Stores a claim, if the store still has an incarnation, has the claim's start, and is spent.</summary>
    Task ClaimAsync(Guid held, RejoinClaim claim, CancellationToken cancellationToken);

    /// <summary>Lists the next rows, with the heads of their values.</summary>
    Task<ScanPage> ScanAsync(RejoinClaim claim, RegisterKey? after, int limit, CancellationToken cancellationToken);

    /// <summary>Replaces rows, whatever they hold. A null row is removed. The keys ascend.</summary>
    Task WriteAsync(
        RejoinClaim claim,
        IReadOnlyList<(RegisterKey Key, AcceptorRow? Row)> rows,
        CancellationToken cancellationToken);

    /// <summary>
    /// Adopts a configuration, raises the floors and removes the claim, in one step. The store is then admitted as
    /// after a restart (rule 5).
    /// </summary>
    Task FinishAsync(RejoinClaim claim, Configuration fence, Floors floors, CancellationToken cancellationToken);

    /// <summary>Describes a probed database for <see cref="ExamineAsync"/>, without its start and its claim.</summary>
    static RejoinCandidate? FindSpent(SlotFacts facts) =>
        facts.Identity is { Unreadable: null } own && facts.IsSpent
            ? new(own.ClusterId, own.Incarnation, own.Configuration?.Epoch ?? 0, Start: "")
            {
                IsPromoted = own.IsPromoted,
                ServerProblem = facts.ServerProblem,
            }
            : null;
}
