namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// The keys whose rows the writer has replaced in the table since some moment. It may name too many, but never too few.
/// Safe for concurrent use.
/// </summary>
internal sealed class WrittenKeys(int bytes)
{
    private readonly int[] _bits = new int[bytes / sizeof(int)];
    private volatile bool _hasEnded;

    /// <summary>Call it before the commit of the change.</summary>
    public void Add(RegisterKey key) => Interlocked.Or(ref Find(key, out var bit), bit);

    /// <summary>Call it before the writer stops adding keys.</summary>
    public void End() => _hasEnded = true;

    public bool MayContain(RegisterKey key) => _hasEnded || (Volatile.Read(ref Find(key, out var bit)) & bit) != 0;

    private ref int Find(RegisterKey key, out int bit)
    {
        var hash = (uint)key.GetHashCode();
        bit = 1 << (int)(hash % 32);
        return ref _bits[hash / 32 % _bits.Length];
    }
}
