namespace CasPaxos.Acceptors;

/// <summary>
/// The exact promises for the registers without a row that were prepared most recently, within a limit of memory. It
/// may forget a key at any time, but never has an older promise than the last one.
/// </summary>
/// <param name="bytesMax">About how much memory the promises may use.</param>
internal sealed class AbsentPromises(long bytesMax)
{
    /// <summary>The header of a string, and an entry of a dictionary that has just doubled its size.</summary>
    private const int BytesPerKey = 112;

    private readonly List<RegisterKey> _uncommitted = [];
    private Dictionary<RegisterKey, Ballot> _young = [];
    private Dictionary<RegisterKey, Ballot> _old = [];
    private long _youngBytes;

    public Ballot? Find(RegisterKey key) =>
        _young.TryGetValue(key, out var ballot) || _old.TryGetValue(key, out ballot) ? ballot : null;

    public void Set(RegisterKey key, Ballot ballot)
    {
        Remove(key);
        _uncommitted.Add(key);
        _young.Add(key, ballot);
        _youngBytes += BytesOf(key);
        if (_youngBytes > bytesMax / 2)
        {
            (_old, _young, _youngBytes) = (_young, _old, 0);
            _young.Clear();
        }
    }

    public void Remove(RegisterKey key)
    {
        _old.Remove(key);
        _youngBytes -= _young.Remove(key) ? BytesOf(key) : 0;
    }

    public void Commit() => _uncommitted.Clear();

    /// <summary>Forgets the keys that were set since the last <see cref="Commit"/>.</summary>
    public void RollBack()
    {
        _uncommitted.ForEach(Remove);
        _uncommitted.Clear();
    }

    private static int BytesOf(RegisterKey key) => BytesPerKey + (sizeof(char) * key.Text.Length);
}
