namespace CasPaxos.Changes;

/// <summary>The result of a change. Closed hierarchy.</summary>
public closed record ChangeResult
{
    /// <summary>The register gets a new payload.</summary>
    /// <param name="Payload">The new value.</param>
    public sealed record Write(ReadOnlyMemory<byte> Payload) : ChangeResult;

    /// <summary>The register is deleted.</summary>
    public sealed record Delete : ChangeResult;

    /// <summary>The register stays as it is, as the change intended.</summary>
    public sealed record Keep : ChangeResult;

    /// <summary>The register stays as it is, because the change does not fit its state.</summary>
    /// <param name="Reason">Why the change was refused.</param>
    public sealed record Refuse(RefusalReason Reason) : ChangeResult;
}
