namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// A failure of the store. Callers of an acceptor get it as
/// <see cref="CasPaxos.Registers.Acceptors.AcceptorUnavailableException"/>.
/// </summary>
/// <param name="message">
/// What is wrong, and what to do. It starts in lower case, because the name of the store is put in front of it.
/// </param>
/// <param name="innerException">The cause.</param>
internal sealed class StoreException(string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    /// <summary>SQLite's extended result code; 0 if the failure does not come from SQLite.</summary>
    public int Code { get; init; }

    /// <summary>False only if the request had no effect, and never will have one.</summary>
    public bool MayHaveTakenEffect { get; init; }

    /// <summary>True if a later attempt may succeed. False if the store can never be used as it is.</summary>
    public bool MayPass { get; init; } = true;

    /// <summary>True if the disk is full.</summary>
    public bool IsFull => (Code & 0xFF) == SQLitePCL.raw.SQLITE_FULL;

    /// <summary>True if another connection has locked the data.</summary>
    public bool IsBusy => (Code & 0xFF) == SQLitePCL.raw.SQLITE_BUSY;

    /// <summary>True if the file is damaged.</summary>
    public bool IsDamage => (Code & 0xFF) is SQLitePCL.raw.SQLITE_CORRUPT or SQLitePCL.raw.SQLITE_NOTADB;

    /// <summary>
    /// Reports damage, with its remedy. It counts as a failure that may pass, so that the other slots go on.
    /// </summary>
    public static StoreException Damaged(string what, Exception? cause = null) =>
        new($"{what} {Registers.Slots.StoredIdentity.Remedy}", cause) { Code = SQLitePCL.raw.SQLITE_CORRUPT };
}
