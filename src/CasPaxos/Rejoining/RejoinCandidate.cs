namespace CasPaxos.Rejoining;

/// <summary>A database that cannot serve as it is, as a new connection finds it at a replica's address.</summary>
/// <param name="ClusterId">The cluster in its identity.</param>
/// <param name="Incarnation">The incarnation in its identity.</param>
/// <param name="Epoch">The newest epoch that it has adopted; 0 for none.</param>
/// <param name="Start">
/// Names one run of one server with one set of tables. So it differs on every copy, and after every loss of commits.
/// </param>
internal sealed record RejoinCandidate(Guid ClusterId, Guid Incarnation, long Epoch, string Start)
{
    /// <summary>True if it is known to be on a promoted standby, and so to have a prefix of the commits.</summary>
    public bool IsPromoted { get; init; }

    /// <summary>Why its server must not be written to, such as a read-only standby; null if it may.</summary>
    public string? ServerProblem { get; init; }

    /// <summary>Its claim; null for none.</summary>
    public RejoinClaim? Claim { get; init; }

    /// <summary>Its claim if that is of the present start; otherwise null.</summary>
    public RejoinClaim? ValidClaim => Claim?.Start == Start ? Claim : null;

    /// <summary>Changes while a dump is still being loaded, or another server's commits still arrive.</summary>
    public string Revision { get; init; } = "";
}
