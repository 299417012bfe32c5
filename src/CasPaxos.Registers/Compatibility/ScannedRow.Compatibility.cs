using System.Text.Json.Serialization;

namespace CasPaxos.Registers.Acceptors;

public readonly partial record struct ScannedRow
{
    /// <summary>Makes a row whose promise is not known. It is at least the accepted ballot.</summary>
    [Obsolete("Pass the promised ballot too.", DiagnosticId = "CASPAXOS001")]
    public ScannedRow(RegisterKey Key, Ballot AcceptedBallot, ReadOnlyMemory<byte> Head)
        : this(Key, AcceptedBallot, Head, Promised: AcceptedBallot)
    {
    }

    /// <summary>The former name of <see cref="Value"/>.</summary>
    [Obsolete("Use Value.", DiagnosticId = "CASPAXOS001")]
    [JsonIgnore]
    public ReadOnlyMemory<byte> Head
    {
        get => Value;
        init => Value = value;
    }

    /// <summary>Deconstructs without <see cref="Promised"/>.</summary>
    public void Deconstruct(out RegisterKey Key, out Ballot AcceptedBallot, out ReadOnlyMemory<byte> Head) =>
        (Key, AcceptedBallot, Head, _) = this;
}
