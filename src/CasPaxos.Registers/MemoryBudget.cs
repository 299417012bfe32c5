namespace CasPaxos.Registers;

/// <summary>
/// Divides the memory of a process among caches and queues. The parts are small, because a value in flight exists in
/// several copies, and most of the memory belongs to the application.
/// </summary>
/// <param name="TotalBytes">The limit of the heap, of the container or of the machine, whichever is lowest.</param>
internal sealed record MemoryBudget(long TotalBytes)
{
    private const long Mebibyte = 1024 * 1024;

    /// <summary>The budget of this process.</summary>
    public static MemoryBudget OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>For the records that proposers remember.</summary>
    public long ProposerBytes => Math.Clamp(TotalBytes / 16, Mebibyte, 256 * Mebibyte);

    /// <summary>For the keys of a storage's states that expire soon.</summary>
    public long CandidateBytes => ProposerBytes / 4;

    /// <summary>For the keys of the old rows that one snapshot of a database saves.</summary>
    public long SavedRowBytes => TotalBytes / 32;

    /// <summary>For the values of operations that have no answer yet.</summary>
    public long OperationBytes => TotalBytes / 16;

    /// <summary>
    /// For the serialized states of grains. It is large, because a write beyond it takes its state late, and a grain
    /// could notice that.
    /// </summary>
    public long StateBytes => TotalBytes / 4;

    /// <summary>For the records of attempts in flight. The queue of an acceptor has room for twice as much.</summary>
    public long AttemptBytes => 8L * BatchBytes;

    /// <summary>
    /// The least that counts for a record of unknown size. With little memory, only few such attempts may be in flight,
    /// because all of them may find large values.
    /// </summary>
    public long UnknownRecordBytes => AttemptBytes / Math.Max(32, TotalBytes / (8 * Mebibyte));

    /// <summary>For the values of one batch.</summary>
    public int BatchBytes => (int)Math.Clamp(TotalBytes / 256, Mebibyte / 4, 4 * Mebibyte);

    /// <summary>For the requests of other processes that a node has not answered yet.</summary>
    public long ServedBytes => TotalBytes / 8;

    /// <summary>Says why a part is full, and what helps.</summary>
    /// <param name="holders">What holds the memory, in the plural.</param>
    /// <param name="limit">The size of the part.</param>
    public string Explain(string holders, long limit) =>
        $"Too much data at once: {holders} may hold {limit / (double)Mebibyte:0.#} MiB in a process with " +
        $"{TotalBytes / Mebibyte} MiB of memory. Send fewer or smaller values at once, or give it more memory.";
}
