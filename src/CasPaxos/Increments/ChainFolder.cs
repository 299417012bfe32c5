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

    /// <summary>
    /// For each cut whose chain is whole, the file that restores it. A base saves reading increments.
    /// </summary>
    private readonly Dictionary<string, ChainFile> _whole = [];

    public ChainFolder(IEnumerable<ChainFile> files)
    {
        Files = [.. files.OrderBy(static file => (file.Number, file.Moment)).ThenBy(
            static file => file.Name, StringComparer.Ordinal)];
        var children = Files.ToLookup(static file => file.Parent);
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

    /// <summary>One file for each cut whose whole chain is listed, the oldest first.</summary>
    public IReadOnlyList<ChainFile> Restorable { get; }

    public long NextNumber => Files is [.., var last] ? last.Number + 1 : 1;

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
        var (first, age) = (Restorable.Count - 1, TimeSpan.Zero);
        for (; first > 0 && age < kept; first--)
        {
            var gap = Restorable[first].Moment - Restorable[first - 1].Moment;
            age += TimeSpan.FromTicks(Math.Clamp(gap.Ticks, 0, gapMax.Ticks));
        }

        var needed = new HashSet<ChainFile>();
        foreach (var id in Restorable.Skip(first).Select(static file => file.Id).Append(head).OfType<string>())
        {
            _ = WalkBack(id).All(needed.Add);
        }

        var oldest = first < 0 ? 0 : Restorable[first].Number;
        return [.. Files.Where(file => file.Number < oldest && !needed.Contains(file)).Reverse()];
    }

    private IEnumerable<ChainFile> WalkBack(string? id)
    {
        for (; id is not null && _whole.TryGetValue(id, out var file); id = file.Parent)
        {
            yield return file;
        }
    }
}
