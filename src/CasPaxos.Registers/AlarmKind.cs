namespace CasPaxos.Registers;

/// <summary>The kinds of problems that <see cref="RegisterClient.Alarmed"/> reports.</summary>
internal enum AlarmKind
{
    /// <summary>
    /// An acceptor holds a value that fails its checksum. The other acceptors outvote it, and the next change replaces
    /// it.
    /// </summary>
    DamagedValue,

    /// <summary>
    /// Acceptors hold two different values for one ballot, because the memory of a machine was restored to an earlier
    /// state. Operations on the register fail.
    /// </summary>
    Contradiction,
}
