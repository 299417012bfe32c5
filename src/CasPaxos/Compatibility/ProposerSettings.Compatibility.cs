using System.Text.Json.Serialization;

namespace CasPaxos.Proposers;

public sealed partial record ProposerSettings
{
    /// <summary>The former name of <see cref="StragglerTimeout"/>.</summary>
    [Obsolete("Use StragglerTimeout.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public TimeSpan Patience
    {
        get => StragglerTimeout;
        init => StragglerTimeout = value;
    }

    /// <summary>
    /// False if the host may deliver an accept twice. The proposer is safe for such a host with either value, because a
    /// refusal tells what the acceptor can have accepted (rule 22). Default true.
    /// </summary>
    [Obsolete("The proposer always allows for accepts that are delivered twice.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public bool DeliveredOnce { get; init; } = true;
}
