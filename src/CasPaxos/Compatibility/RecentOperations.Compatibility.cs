using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace CasPaxos.Records;

public sealed partial class RecentOperations
{
    /// <summary>The former name of <see cref="Finalized"/>.</summary>
    [Obsolete("Use Finalized.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public ImmutableArray<FinalizedOperation> Settled => Finalized;

    /// <summary>The former name of <see cref="FindFinalized"/>.</summary>
    [Obsolete("Use FindFinalized.", DiagnosticId = "CASPAXOS001")]
    public FinalizedOperation? FindSettlement(OperationId id) => FindFinalized(id);
}
