namespace CasPaxos.Sqlite.Storage;

/// <summary>How much memory the parts of a store may use, in bytes.</summary>
/// <param name="Total">The memory that the process may use.</param>
internal readonly record struct StoreMemory(long Total)
{
    private const long Mebibyte = 1024 * 1024;

    /// <summary>By the limit of the heap, or else of the container, or else by the memory of the machine.</summary>
    public static StoreMemory OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>The page cache of the writer. Most other pages are in the cache of the operating system.</summary>
    public long Cache => Math.Clamp(Total / 64, Mebibyte, 16 * Mebibyte);

    /// <summary>
    /// The entries of one generation of recent rows. The rows of two generations are in memory. On an overloaded disk,
    /// each can reach three times this size.
    /// </summary>
    public int Generation => (int)Math.Clamp(Total / 256, Mebibyte / 4, 4 * Mebibyte);

    /// <summary>The promises that are not written.</summary>
    public long Promises => Math.Clamp(Total / 64, Mebibyte, 16 * Mebibyte);

    /// <summary>
    /// The values of one commit, whose pages SQLite keeps in memory until its end. Also the old rows that wait for the
    /// file of a snapshot.
    /// </summary>
    public long Group => Math.Clamp(Total / 128, Mebibyte, 8 * Mebibyte);

    /// <summary>The buffers of a spool, while a long scan reads a slow disk.</summary>
    public int Spool => (int)Math.Clamp(Total / 64, Mebibyte, 64 * Mebibyte);

    /// <summary>The values that wait for the writer.</summary>
    public long Waiting => Math.Clamp(Total / 8, 8 * Mebibyte, 1024 * Mebibyte);
}
