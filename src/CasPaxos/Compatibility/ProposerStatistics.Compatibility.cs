using System.Text.Json.Serialization;

namespace CasPaxos.Proposers;

public sealed partial record ProposerStatistics
{
    /// <summary>The former name of <see cref="FailedAttempts"/>.</summary>
    [Obsolete("Use FailedAttempts.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public long Setbacks => FailedAttempts;
}
