namespace CasPaxos.Orleans.Storage;

/// <summary>Finds the items of a list that an edit has left in their order, even among equal ones. Pure.</summary>
internal static class ListAlignment
{
    /// <summary>Bounds the time for a long list of nearly equal items.</summary>
    private const int ShiftMax = 1024;

    /// <summary>Returns the pairs of indexes on which all the simplest explanations of the edit agree.</summary>
    public static List<(int Before, int After)> Find(UInt128[] before, UInt128[] after)
    {
        var prefix = before.AsSpan().CommonPrefixLength(after);
        if (prefix == before.Length)
        {
            return Run(0, 0, prefix);
        }

        var suffix = Enumerable.Range(1, Math.Min(before.Length, after.Length))
            .TakeWhile(back => before[^back] == after[^back]).Count();
        var explanations = ExplainInPlace(before, after, prefix, suffix);
        explanations.AddRange(ExplainAsQueue(before, after));
        var most = explanations.Select(static one => one.Count).DefaultIfEmpty().Max();
        return most == 0
            ? []
            : explanations.Where(one => one.Count == most).Aggregate(static (all, one) => [.. all.Intersect(one)]);
    }

    private static List<(int, int)> Run(int before, int after, int count) =>
        [.. Enumerable.Range(0, count).Select(step => (before + step, after + step))];

    /// <summary>Items were inserted, removed or replaced between the ends that have stayed.</summary>
    private static List<List<(int, int)>> ExplainInPlace(UInt128[] before, UInt128[] after, int prefix, int suffix)
    {
        var shorter = Math.Min(before.Length, after.Length);
        if (prefix + suffix >= shorter)
        {
            return [Ends(prefix, shorter - prefix), Ends(shorter - suffix, suffix)];
        }

        var (stayed, found) = (ListShared(before, after), ListShared(after, before));
        return stayed.Select(i => before[i]).SequenceEqual(found.Take(stayed.Count).Select(i => after[i]))
            ? [[.. Ends(prefix, suffix), .. stayed.Zip(found)]]
            : [];

        List<(int, int)> Ends(int head, int tail) =>
            [.. Run(0, 0, head), .. Run(before.Length - tail, after.Length - tail, tail)];

        List<int> ListShared(UInt128[] list, UInt128[] other)
        {
            var shared = other[prefix..^suffix].ToHashSet();
            return [.. Enumerable.Range(prefix, list.Length - prefix - suffix).Where(i => shared.Contains(list[i]))];
        }
    }

    /// <summary>Items have left at one end, and others may have come at the other one.</summary>
    private static List<List<(int, int)>> ExplainAsQueue(UInt128[] before, UInt128[] after)
    {
        var explanations = new List<List<(int, int)>>();
        for (var gone = 1; gone <= Math.Min(before.Length / 2, ShiftMax) && explanations is []; gone++)
        {
            var left = before.Length - gone;
            if (after.AsSpan().StartsWith(before.AsSpan(gone)))
            {
                explanations.Add(Run(gone, 0, left));
            }

            if (after.AsSpan().EndsWith(before.AsSpan(0, left)))
            {
                explanations.Add(Run(0, after.Length - left, left));
            }
        }

        return explanations;
    }
}
