namespace CasPaxos.Increments;

/// <summary>Lays the files of a chain over each other (rule 47).</summary>
internal static class ChainMerge
{
    /// <summary>Returns the line of the latest file for each key, in the order of the keys.</summary>
    /// <param name="files">The oldest first, each in the order of its keys. All of them are read to their ends.</param>
    /// <param name="keyOf">Returns the key of a line.</param>
    public static IEnumerable<T> Of<T>(IEnumerable<IEnumerable<T>> files, Func<T, RegisterKey> keyOf)
    {
        var heads = new PriorityQueue<IEnumerator<T>, (RegisterKey Key, int Age)>();
        foreach (var (index, file) in files.Index())
        {
            Advance(file.GetEnumerator(), age: -index);
        }

        for (RegisterKey? last = null; heads.TryDequeue(out var lines, out var head); last = head.Key)
        {
            if (head.Key != last)
            {
                yield return lines.Current;
            }

            Advance(lines, head.Age);
        }

        void Advance(IEnumerator<T> lines, int age)
        {
            if (lines.MoveNext())
            {
                heads.Enqueue(lines, (keyOf(lines.Current), age));
            }
        }
    }
}
