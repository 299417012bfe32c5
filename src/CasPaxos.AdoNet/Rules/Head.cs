using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Rejoining;

namespace CasPaxos.AdoNet;

/// <summary>The one row that describes a replica in an ADO.NET database.</summary>
/// <param name="Generation">
/// A random number that changes with <paramref name="State"/>, and whenever a row is erased. Every write is conditional
/// on it. It is random so that a restored database cannot reach a number again with another state.
/// </param>
/// <param name="Mark">The mark of the current opening (rule 5). It rises without a new generation.</param>
/// <param name="State">Everything that a decision needs besides the register's own row.</param>
internal sealed record Head(long Generation, long Mark, HeadState State)
{
    /// <summary>The marks of all openings in which the replica has served.</summary>
    public ImmutableArray<OpeningMark> Marks =>
        State.Opening is { } opening ? State.EarlierOpenings.Add(new(opening, Mark)) : State.EarlierOpenings;
}

/// <summary>What a replica keeps besides its rows. It is always written as a whole (rule 4).</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Store">The incarnation, the configuration and the floors.</param>
internal sealed record HeadState(Guid ClusterId, StoreState Store)
{
    /// <summary>True while an initialisation checks the server. The tables then count as empty.</summary>
    public bool IsDraft { get; init; }

    /// <summary>False until every replica of a new cluster has its identity.</summary>
    public bool IsComplete { get; init; }

    /// <summary>Names the server that was initialised. A standby or a restored copy has another name.</summary>
    public string Lineage { get; init; } = "";

    /// <summary>The start of the server in which the replica may serve; null if it must ask the others first.</summary>
    public string? Start { get; init; }

    /// <summary>The start of its init, rejoin or confirmation, if the server hides its history (rule R8).</summary>
    public string? ProvedStart { get; init; }

    /// <summary>The latest opening in which the replica has served; null before the first.</summary>
    public Guid? Opening { get; init; }

    public ImmutableArray<OpeningMark> EarlierOpenings { get; init; } = [];

    /// <summary>Why the replica must never serve again; null if there is no such reason.</summary>
    public string? PutBack { get; init; }

    /// <summary>Null unless it is rejoining. <see cref="PutBack"/> is then set too, which all releases obey.</summary>
    public RejoinClaim? Claim { get; init; }

    /// <summary>How long writers wait for a backup that holds the replica (rule 31); null if none does.</summary>
    public TimeSpan? Hold { get; init; }

    public HeadState With(Floors floors) => this with { Store = Store with { Floors = floors } };
}
