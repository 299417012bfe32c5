namespace CasPaxos.Registers.Acceptors;

/// <summary>
/// The kinds of requests. Only requests of one lane share a batch, because each lane has its own statements.
/// </summary>
internal enum Lane
{
    /// <summary>Prepare and accept: one commit for the whole batch.</summary>
    Write,

    /// <summary>Read: no commit.</summary>
    Read,

    /// <summary>Erase: excludes all writers of the database during one commit.</summary>
    Erase,
}
