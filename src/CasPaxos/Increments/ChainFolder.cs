namespace CasPaxos.Increments;

/// <summary>
/// The files of one cluster, as one listing shows them. Decides what they can restore (rules 47 and 48).
/// </summary>
internal sealed class ChainFolder
{
    /// <summary>A merge rewrites the whole base, so fewer increments are not worth one.</summary>
    private const int MergedMin = 60;

    /// <summary>So many increments slow a restore down even if they are small.</summary>
    private const int ManyIncrements = 1440;

    /// <summary>Leaves four hours of a day for the merge and the deletions.</summary>
    private static readonly TimeSpan OverhangMax = TimeSpan.FromHours(20);

    /// <summary>
    /// For each cut whose chain is whole, the file that restores it. A base saves reading increments.
    /// </summary>
    private readonly Dictionary<string, ChainFile> _whole = [];

    public ChainFolder(IEnumerable<ChainFile> files)
    {
        Files = [.. files.OrderBy(static file => (file.Number, file.Moment)).ThenBy(
            static file => file.Name, StringComparer.Ordinal)];
        var children = Files.Where(static file => !file.IsDamaged).ToLookup(static file => file.Parent);
        var reached = new Queue<ChainFile>(children[null]);
        while (reached.TryDequeue(out var file))
        {
            if (_whole.TryAdd(file.Id, file))
            {
                children[file.Id].ToList().ForEach(reached.Enqueue);
            }
        }

        Restorable = [.. Files.Where(file => _whole.GetValueOrDefault(file.Id) == file)];
    }

    /// <summary>All files, the oldest first.</summary>
    public IReadOnlyList<ChainFile> Files { get; }

    /// <summary>One file for each cut whose whole chain is listed and not damaged, the oldest first.</summary>
    public IReadOnlyList<ChainFile> Restorable { get; }

    public long NextNumber => Files is [.., var last] ? last.Number + 1 : 1;

    /// <summary>The files of the newest cut that can be restored; empty if there is none.</summary>
    public List<ChainFile> NewestChain => Restorable is [.., var last] ? ChainOf(last.Id) : [];

    /// <summary>True if the last cut that was written cannot be restored.</summary>
    public bool EndsBroken => Files is [.., var last] && !CanRestore(last.Id);

    /// <summary>For how long the files of an unbroken backup hold a value after its deletion.</summary>
    public static TimeSpan RetentionOf(TimeSpan kept) => kept + (1.2 * OverhangOf(kept));

    public bool CanRestore(string id) => _whole.ContainsKey(id);

    /// <summary>Returns the base and the increments that give a cut, in this order.</summary>
    public List<ChainFile> ChainOf(string id) => [.. WalkBack(id).Reverse()];

    /// <summary>True if a new base would shorten restores, or would let old files go.</summary>
    public bool IsMergeDue(string id, TimeSpan kept)
    {
        var chain = ChainOf(id);
        var (count, bytes) = (chain.Count - 1, chain.Skip(1).Sum(static file => file.Bytes));
        return (count >= MergedMin && bytes >= chain[0].Bytes)
            || (count >= ManyIncrements && bytes >= chain[0].Bytes / 10)
            || chain[^1].Moment - chain[0].Moment > kept;
    }

    /// <summary>
    /// Returns the files to delete. In their order, no deletion breaks the chain of a file that is left.
    /// </summary>
    /// <param name="head">The parent of the next increment; null for none.</param>
    /// <param name="kept">How far back a restore must reach from the newest cut.</param>
    /// <param name="gapMax">
    /// The time between two cuts counts at most so much. So an outage or a jump of the clock makes no file old.
    /// </param>
    public List<ChainFile> FindUnneeded(string? head, TimeSpan kept, TimeSpan gapMax)
    {
        var first = FindFirstKept(Restorable, kept, gapMax);
        var needed = new HashSet<ChainFile>();
        foreach (var id in Restorable.Skip(first).Select(static file => file.Id).Append(head).OfType<string>())
        {
            _ = WalkBack(id).All(needed.Add);
        }

        // The rest of a broken chain gets its full time too, because somebody may bring the lost file back.
        var oldest = first < 0 ? 0
            : Math.Min(Restorable[first].Number, Files[FindFirstKept(Files, kept, gapMax)].Number);
        return [.. Files.Where(file => file.Number < oldest && !needed.Contains(file)).Reverse()];
    }

    /// <summary>
    /// Returns the chain of the oldest kept cut, if its base is so much older that they must be merged; otherwise null.
    /// That base holds values that were deleted before any kept moment.
    /// </summary>
    public List<ChainFile>? FindExpiredChain(TimeSpan kept, TimeSpan gapMax)
    {
        if (Restorable.Count == 0)
        {
            return null;
        }

        var chain = ChainOf(Restorable[FindFirstKept(Restorable, kept, gapMax)].Id);
        return (chain[^1].Moment - chain[0].Moment).Duration() > OverhangOf(kept) ? chain : null;
    }

    /// <summary>By how much a base may be older than the oldest kept cut.</summary>
    private static TimeSpan OverhangOf(TimeSpan kept) => kept / 4 < OverhangMax ? kept / 4 : OverhangMax;

    private static int FindFirstKept(IReadOnlyList<ChainFile> files, TimeSpan kept, TimeSpan gapMax)
    {
        var first = files.Count - 1;
        for (var age = TimeSpan.Zero; first > 0 && age < kept; first--)
        {
            var gap = files[first].Moment - files[first - 1].Moment;
            age += TimeSpan.FromTicks(Math.Clamp(gap.Ticks, 0, gapMax.Ticks));
        }

        return first;
    }

    private IEnumerable<ChainFile> WalkBack(string? id)
    {
        for (; id is not null && _whole.TryGetValue(id, out var file); id = file.Parent)
        {
            yield return file;
        }
    }
}
