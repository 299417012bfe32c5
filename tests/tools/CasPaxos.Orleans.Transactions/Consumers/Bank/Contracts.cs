namespace Books;

/// <summary>An account that keeps the numbers of its transfers. The campaign compiles this file too.</summary>
[Alias("book")]
public interface IBookGrain : IGrainWithIntegerKey
{
    /// <summary>Adds the number of a transfer.</summary>
    [Transaction(TransactionOption.Join), Alias("book")]
    Task BookAsync(int number);

    /// <summary>Books a number in some accounts, of which this is the first.</summary>
    [Transaction(TransactionOption.Create), Alias("transfer")]
    Task TransferAsync(int number, long[] accounts);

    /// <summary>Only reads.</summary>
    [Transaction(TransactionOption.CreateOrJoin), Alias("count")]
    Task<int> CountAsync();

    /// <summary>Returns the numbers. It counts as a write, so an outdated activation cannot answer.</summary>
    [Transaction(TransactionOption.Join), Alias("audit")]
    Task<int[]> AuditAsync();

    /// <summary>Deactivates the grain.</summary>
    [Alias("leave")]
    Task LeaveAsync();
}

/// <summary>Runs transactions on accounts, and has no state.</summary>
[Alias("clerk")]
public interface IClerkGrain : IGrainWithIntegerKey
{
    /// <summary>Books a number in some accounts.</summary>
    [Transaction(TransactionOption.Create), Alias("transfer")]
    Task TransferAsync(int number, long[] accounts);

    /// <summary>Returns the numbers that some accounts have at one moment.</summary>
    [Transaction(TransactionOption.Create), Alias("audit")]
    Task<List<int[]>> AuditAsync(long[] accounts);
}
