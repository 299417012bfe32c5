using System.IO.Hashing;
using System.Runtime.InteropServices;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Journal;

/// <summary>
/// Remembers most of the rows that a cold store has lately written into its table (rule D6). Its peers name the same
/// rows a moment later, and to look each one up would cost a read of the disk. Safe for concurrent use.
/// </summary>
internal sealed class CommittedRows
{
    private const int Count = 65_536;

    private readonly Lock _gate = new();
    private UInt128[]? _hashes;

    /// <summary>Call it when the row is durable.</summary>
    public void Add(long epoch, RegisterKey key, Ballot accepted)
    {
        var hash = HashOf(epoch, key, accepted);
        lock (_gate)
        {
            (_hashes ??= new UInt128[Count])[(int)(hash % Count)] = hash;
        }
    }

    /// <summary>False proves nothing.</summary>
    public bool Contains(long epoch, RegisterKey key, Ballot accepted)
    {
        lock (_gate)
        {
            return _hashes is not null && HashOf(epoch, key, accepted) is var hash
                && _hashes[(int)(hash % Count)] == hash;
        }
    }

    /// <summary>A row that is cleaned away after a hand-over can return in a later epoch.</summary>
    private static UInt128 HashOf(long epoch, RegisterKey key, Ballot accepted)
    {
        var text = MemoryMarshal.AsBytes(key.Text.AsSpan());
        Span<byte> bytes = stackalloc byte[RegisterTable.BallotBytes + text.Length];
        RegisterTable.Write(accepted, bytes);
        text.CopyTo(bytes[RegisterTable.BallotBytes..]);
        return XxHash128.HashToUInt128(bytes, seed: epoch);
    }
}
