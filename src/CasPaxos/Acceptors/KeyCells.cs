namespace CasPaxos.Acceptors;

/// <summary>Spreads keys over the cells of a table, in the same way in every process.</summary>
internal static class KeyCells
{
    /// <summary>Returns the cell of a key, by FNV-1a.</summary>
    public static int Of(RegisterKey key, int cells)
    {
        var hash = 14_695_981_039_346_656_037;
        foreach (var character in key.Text)
        {
            hash = unchecked((hash ^ character) * 1_099_511_628_211);
        }

        return (int)(hash % (ulong)cells);
    }
}
