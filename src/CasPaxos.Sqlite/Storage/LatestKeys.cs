namespace CasPaxos.Sqlite.Storage;

/// <summary>Remembers about the latest keys by their hashes. It may err either way. Safe for concurrent use.</summary>
internal sealed class LatestKeys(int count)
{
    private readonly int[] _hashes = new int[count];

    /// <summary>Returns false if the key is among them already.</summary>
    public bool Add(RegisterKey key) => Acceptors.KeyCells.Of(key, int.MaxValue) is var hash
        && Interlocked.Exchange(ref _hashes[hash % count], hash) != hash;
}
