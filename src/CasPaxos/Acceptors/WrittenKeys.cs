namespace CasPaxos.Acceptors;

/// <summary>
/// The registers that were written most recently, within a limit of memory. It may forget a key at any time. A key
/// counts from the decision to write it, until that is rolled back. If it counted only from the commit, an accept could
/// be refused before the commit, and a copy of it be taken afterwards (rule 22).
/// </summary>
/// <param name="bytesMax">About how much memory the keys may use.</param>
internal sealed class WrittenKeys(long bytesMax)
{
    /// <summary>The header of a string, and an entry of a set that has just doubled its size.</summary>
    private const int BytesPerKey = 64;

    private readonly HashSet<RegisterKey> _uncommitted = [];
    private HashSet<RegisterKey> _young = [];
    private HashSet<RegisterKey> _old = [];
    private long _youngBytes;

    public bool Contains(RegisterKey key) => _uncommitted.Contains(key) || _young.Contains(key) || _old.Contains(key);

    /// <summary>Adds a key. It stays only if <see cref="Commit"/> follows.</summary>
    public void Add(RegisterKey key) => _uncommitted.Add(key);

    /// <summary>Removes a key at once.</summary>
    public void Remove(RegisterKey key)
    {
        _uncommitted.Remove(key);
        _old.Remove(key);
        _youngBytes -= _young.Remove(key) ? BytesOf(key) : 0;
    }

    public void Commit()
    {
        foreach (var key in _uncommitted)
        {
            _youngBytes += _young.Add(key) ? BytesOf(key) : 0;
            if (_youngBytes > bytesMax / 2)
            {
                (_old, _young, _youngBytes) = (_young, _old, 0);
                _young.Clear();
            }
        }

        _uncommitted.Clear();
    }

    public void RollBack() => _uncommitted.Clear();

    private static int BytesOf(RegisterKey key) => BytesPerKey + (sizeof(char) * key.Text.Length);
}
