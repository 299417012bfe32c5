namespace CasPaxos.Orleans;

public sealed partial record SlotStatusInfo
{
    /// <summary>Makes a status without a <see cref="VersionFloor"/>.</summary>
    [Obsolete("Pass VersionFloor too.", DiagnosticId = "CASPAXOS001")]
    public SlotStatusInfo(
        int Slot,
        string? Problem,
        long? Epoch,
        string? Floor,
        long? RowsEstimate,
        IReadOnlyList<AcceptorStatusInfo> Acceptors)
        : this(Slot, Problem, Epoch, Floor, VersionFloor: null, RowsEstimate, Acceptors)
    {
    }

    // For Json.NET, which cannot choose among several constructors.
    private SlotStatusInfo()
        : this(0, null, null, null, null, null, [])
    {
    }

    /// <summary>Deconstructs without <see cref="VersionFloor"/>.</summary>
    public void Deconstruct(
        out int Slot,
        out string? Problem,
        out long? Epoch,
        out string? Floor,
        out long? RowsEstimate,
        out IReadOnlyList<AcceptorStatusInfo> Acceptors) =>
        (Slot, Problem, Epoch, Floor, _, RowsEstimate, Acceptors) = this;
}
