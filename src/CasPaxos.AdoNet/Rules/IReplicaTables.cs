using CasPaxos.Acceptors;

namespace CasPaxos.AdoNet;

/// <summary>
/// The tables of a replica, over one connection. Each method is one command, so no lock outlasts it, and a frozen
/// process blocks nobody. The tables decide nothing: they only compare numbers (rule 2).
/// </summary>
/// <remarks>
/// A read may show a commit that is not on disk yet. It is on disk when a later commit of this connection has returned.
/// </remarks>
internal interface IReplicaTables
{
    /// <summary>Reads the head, and those of the keys that have a row, as of one moment.</summary>
    Task<TableRows> ReadAsync(IReadOnlyCollection<RegisterKey> keys);

    /// <summary>Stores all rows or none.</summary>
    /// <returns>False if the generation has changed, or if a row is not the one that its stamp follows.</returns>
    Task<bool> WriteAsync(Head head, IReadOnlyList<RowWrite> rows);

    /// <summary>Replaces the head, and deletes those of the rows that still have their stamps, in one commit.</summary>
    /// <returns>False if the head had changed, or if a row was not deleted. The head may then be replaced.</returns>
    Task<bool> ReplaceHeadAsync(Head head, Head next, IReadOnlyList<StoredRow> erased);

    /// <summary>Returns when everything that this connection has read is on disk.</summary>
    Task FlushAsync();
}

/// <summary>The head and some rows, as of one moment.</summary>
internal sealed record TableRows(Head Head, IReadOnlyList<StoredRow> Rows);

/// <summary>The row of a register.</summary>
/// <param name="Key">The register.</param>
/// <param name="Stamp">1 when the row is created, and one more with each write.</param>
/// <param name="Row">The ballots and the record. A listing without values has only the record's first bytes.</param>
internal readonly record struct StoredRow(RegisterKey Key, long Stamp, AcceptorRow Row)
{
    /// <summary>The length of the whole record.</summary>
    public int Bytes { get; init; }
}

/// <summary>A row to store.</summary>
/// <param name="Stored">The new row, with its new stamp.</param>
/// <param name="KeepsValue">True if only the promise changes, so that the record need not be sent.</param>
internal readonly record struct RowWrite(StoredRow Stored, bool KeepsValue);
