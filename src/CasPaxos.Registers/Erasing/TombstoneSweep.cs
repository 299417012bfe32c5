namespace CasPaxos.Registers.Erasing;

/// <summary>
/// One pass over the tombstones, in the order of their keys. The age of a tombstone is the time for which this process
/// has seen it. No other clock counts, and no time is stored. Erasing a tombstone is safe at any time (rule 19). The
/// minimum age keeps retries answerable (rule 12).
/// </summary>
/// <remarks>
/// An hour of deletions can be millions of tombstones. So each takes 8 bytes: a hash of its key and position, and the
/// time when it was first seen. The hash only has to tell it from its neighbours in a block. One new tombstone in a
/// million has the hash of such a neighbour, and gets its age.
/// </remarks>
/// <param name="before">What <see cref="End"/> has returned for the previous pass; empty for the first one.</param>
/// <param name="most">How many tombstones are remembered. The age of further ones begins when there is room.</param>
/// <param name="age">How long a tombstone is kept.</param>
/// <param name="time">The clock.</param>
internal sealed class TombstoneSweep(IReadOnlyList<TombstoneBlock> before, long most, TimeSpan age, TimeProvider time)
{
    /// <summary>During a pass, the blocks of the previous one are in memory too.</summary>
    public const int BytesPerTombstone = 2 * sizeof(ulong);

    private const int BlockSize = 256;

    /// <summary>Milliseconds for two years. A tombstone that is older only seems younger.</summary>
    private const int TimeBits = 36;
    private const ulong TimeMask = (1UL << TimeBits) - 1;

    /// <summary>A pass that keeps up takes less than this.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromHours(1);

    private readonly List<TombstoneBlock> _blocks = [];
    private readonly List<ulong> _open = [];
    private RegisterKey _last;
    private int _at;
    private long _seen;
    private long _late;

    /// <summary>The time since the previous pass. It is a setting, so it makes no tombstone overdue.</summary>
    public TimeSpan Pause { get; init; }

    public ErasingBacklog Backlog => new(_seen, _late + Math.Max(0, _seen - most));

    /// <summary>True if the next tombstone may be erased now.</summary>
    public bool IsOld(RegisterKey key, Position position) => See(key, position) >= age;

    /// <summary>Returns the age of the next tombstone, and remembers it for the next pass.</summary>
    public TimeSpan See(RegisterKey key, Position position)
    {
        var now = time.GetElapsedTime(startingTimestamp: 0);
        var hash = (ulong)(uint)HashCode.Combine(key, position) << TimeBits;
        var fresh = hash | ((ulong)(now.Ticks / TimeSpan.TicksPerMillisecond) & TimeMask);
        var entry = Find(key, hash) ?? fresh;
        if (++_seen <= most)
        {
            _open.Add(entry);
            _last = key;
            if (_open.Count == BlockSize)
            {
                CloseBlock();
            }
        }

        var seenFor = TimeSpan.FromMilliseconds((long)((fresh - entry) & TimeMask));
        if (_seen <= most && seenFor - age > Pause + Grace)
        {
            _late++;
        }

        return seenFor;
    }

    public IReadOnlyList<TombstoneBlock> End()
    {
        if (_open.Count > 0)
        {
            CloseBlock();
        }

        return _blocks;
    }

    private ulong? Find(RegisterKey key, ulong hash)
    {
        while (_at < before.Count && before[_at].Last < key)
        {
            _at++;
        }

        var entries = _at < before.Count ? before[_at].Entries : [];
        var index = entries.AsSpan().IndexOfAnyInRange(hash, hash | TimeMask);
        return index < 0 ? null : entries[index];
    }

    private void CloseBlock()
    {
        _blocks.Add(new TombstoneBlock(_last, [.. _open]));
        _open.Clear();
    }
}

/// <summary>The tombstones after the previous block, up to and including a key.</summary>
internal sealed record TombstoneBlock(RegisterKey Last, ulong[] Entries);
