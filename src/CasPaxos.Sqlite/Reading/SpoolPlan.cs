using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Sqlite.Reading;

/// <summary>Which keys a spool holds, and how they are divided into buckets that each fit into memory.</summary>
/// <param name="Range">The keys.</param>
/// <param name="Ends">The last key of each bucket but the last, in order.</param>
/// <param name="BucketBytesMax">A bucket takes no more than this. The rest of its rows are read from the table.</param>
internal sealed record SpoolPlan(ScanRequest Range, RegisterKey[] Ends, int BucketBytesMax)
{
    /// <summary>A bucket is written and read in blocks of this size.</summary>
    public const int BlockBytes = 64 * 1024;

    /// <summary>A larger value is read from the table in few requests anyway.</summary>
    public const int ValueBytesMax = BlockBytes / 4;

    /// <summary>A network disk transfers about so much in the time of one scattered read.</summary>
    public const int BytesPerRead = 40_000;

    private const int SamplesPerBucket = 8;

    /// <summary>The sample is small, so a bucket may get so many times its planned size.</summary>
    private const int Slack = 3;

    public int Buckets => Ends.Length + 1;

    /// <summary>Returns how many rows <see cref="Make"/> should get.</summary>
    public static int SamplesFor(long fileBytes, int memory) =>
        (int)Math.Clamp(SamplesPerBucket * fileBytes / BucketBytesFor(fileBytes, memory), 64, 65_536);

    /// <summary>Returns null if to read the rest of a scan row by row costs less than a spool.</summary>
    /// <param name="range">The rest of the scan.</param>
    /// <param name="sample">Random large rows of the store.</param>
    /// <param name="ids">At least the number of all large rows.</param>
    /// <param name="fileBytes">The size of the store.</param>
    /// <param name="memory">The bytes for the blocks that are being filled, and later for the buckets in use.</param>
    /// <param name="room">The bytes that the spool may take on the disk.</param>
    public static SpoolPlan? Make(
        ScanRequest range, List<(RegisterKey Key, int Bytes)> sample, long ids, long fileBytes, int memory, long room)
    {
        var rowsPerSample = Math.Min((double)ids / sample.Count, fileBytes / sample.Sum(row => (double)row.Bytes));
        var bucketBytes = BucketBytesFor(fileBytes, memory);
        room = Math.Min(room, (long)bucketBytes * (memory / BlockBytes));
        var wanted = sample.Where(row => row.Bytes <= ValueBytesMax && Covers(range, row.Key)).Order().ToList();
        var (ends, rows, bytes) = (new List<RegisterKey>(), 0.0, 0.0);
        foreach (var (key, size) in wanted)
        {
            (rows, bytes) = (rows + rowsPerSample, bytes + (rowsPerSample * size));
            if (bytes >= room)
            {
                range = range with { Through = key }; // The scan gets a further spool when it has passed this one.
                break;
            }

            if (bytes >= (ends.Count + 1.0) * bucketBytes && (ends.Count == 0 || ends[^1] != key))
            {
                ends.Add(key);
            }
        }

        var readsOfSpool = (fileBytes + (2 * bytes)) / BytesPerRead;
        return rows > 1.5 * readsOfSpool ? new SpoolPlan(range, [.. ends], Slack * bucketBytes) : null;
    }

    /// <summary>Returns how many buckets of the planned size fit into the memory of the plan; 4 or more.</summary>
    public int BucketsIn(int memory) => memory / (BucketBytesMax / Slack);

    /// <summary>Returns the bucket of a key; null if the spool does not hold it.</summary>
    public int? BucketOf(RegisterKey key) =>
        !Covers(Range, key) ? null : Array.BinarySearch(Ends, key) is var at && at < 0 ? ~at : at;

    private static bool Covers(ScanRequest range, RegisterKey key) =>
        !(key <= range.After) && !(key > range.Through) && key.Text.StartsWith(range.Prefix, StringComparison.Ordinal);

    /// <summary>With this size, filling and reading need about the same memory, which is the least in all.</summary>
    private static int BucketBytesFor(long bytes, int memory) =>
        (int)Math.Clamp(Math.Sqrt((double)bytes * BlockBytes / 4), BlockBytes, memory / 4);
}
