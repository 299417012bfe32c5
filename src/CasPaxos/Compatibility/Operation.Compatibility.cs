using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using CasPaxos.Changes;

namespace CasPaxos;

public sealed partial record Operation
{
    /// <summary>Makes an operation whose positions are given as ETags.</summary>
    [Obsolete("Omit FreshCreationId: the proposer makes creation ids.", DiagnosticId = "CASPAXOS001")]
    [OverloadResolutionPriority(-1)]
    public Operation(
        OperationId Id, Change Change, Guid FreshCreationId, ETag? RetrySince = null, ETag? KnownSince = null)
        : this(Id, Change, RetryPosition: RetrySince, FirstPosition: KnownSince) =>
        this.FreshCreationId = FreshCreationId;

    // For Json.NET, which cannot choose among several constructors.
    private Operation()
        : this(default, null!)
    {
    }

    /// <summary>Not used: the proposer makes a creation id for each attempt (rule 17).</summary>
    [Obsolete("The proposer makes creation ids.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public Guid FreshCreationId { get; init; }

    /// <summary>The former name of <see cref="RetryPosition"/>.</summary>
    [Obsolete("Use RetryPosition.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public ETag? RetrySince
    {
        get => AsETag(RetryPosition);
        init => RetryPosition = value;
    }

    /// <summary>The former name of <see cref="FirstPosition"/>.</summary>
    [Obsolete("Use FirstPosition.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public ETag? KnownSince
    {
        get => AsETag(FirstPosition);
        init => FirstPosition = value;
    }

    private static ETag? AsETag(Position? position) => position is var (id, version) ? new ETag(id, version) : null;
}
