namespace CasPaxos.Increments;

/// <summary>
/// Chooses the files that are verified again, in the order of their names and within a budget, because a storage may
/// charge for each request and each byte.
/// </summary>
/// <param name="interval">The time between two calls.</param>
internal sealed class ChainRotation(TimeSpan interval)
{
    private const long BudgetBytesMin = 1024 * 1024;

    /// <summary>What a smaller file counts as, so that the budget limits the requests too.</summary>
    private const long FileBytesMin = BudgetBytesMin / 8;

    /// <summary>The budget of a large backup grows, so that all its files are read in this time.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromDays(7);

    private long _credit;

    /// <summary>Returns the files for one interval. After a large one, the next intervals get none.</summary>
    /// <param name="files">All files, the oldest first.</param>
    /// <param name="after">The name of the file that was read last; null for none.</param>
    public List<ChainFile> Take(IReadOnlyList<ChainFile> files, string? after)
    {
        _credit = Math.Min(_credit, 0) + Math.Max(BudgetBytesMin, (long)(files.Sum(CostOf) * (interval / Period)));
        var start = files.TakeWhile(file => string.CompareOrdinal(file.Name, after) <= 0).Count();
        var taken = new List<ChainFile>();
        while (_credit > 0 && taken.Count < files.Count)
        {
            taken.Add(files[(start + taken.Count) % files.Count]);
            _credit -= CostOf(taken[^1]);
        }

        return taken;
    }

    private static long CostOf(ChainFile file) => Math.Max(file.Bytes, FileBytesMin);
}
