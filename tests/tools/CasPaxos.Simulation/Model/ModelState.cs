using System.Runtime.CompilerServices;

namespace CasPaxos.Simulation;

/// <summary>One state of the whole model. It names its parts by numbers, so that it is cheap to copy.</summary>
internal struct ModelState
{
    /// <summary>By slot, the state of its store.</summary>
    public InlineArray4<int> Stores;

    /// <summary>By process, its state.</summary>
    public InlineArray4<int> Processes;

    /// <summary>By process, one bit for each of its requests that has arrived.</summary>
    public InlineArray4<int> Delivered;

    public int History;

    /// <summary>How many replies were lost that a process waited for.</summary>
    public int Losses;

    /// <summary>The newest configuration that was decided.</summary>
    public int Configuration;

    /// <summary>A hash of the parts that decide what a read may find, and what it must find.</summary>
    public readonly ulong VisibleHash => Mix(Mix(1, [History, Configuration]), Stores);

    public readonly ulong Hash => Mix(Mix(Mix(VisibleHash, [Losses]), Processes), Delivered);

    private static ulong Mix(ulong hash, ReadOnlySpan<int> numbers)
    {
        foreach (var number in numbers)
        {
            hash = unchecked((hash + (uint)number + 1) * 0x9e3779b97f4a7c15);
            hash ^= hash >> 29;
        }

        return hash;
    }
}

/// <summary>
/// The states that were visited, by their hashes alone. It needs a third of the memory of a <see cref="HashSet{T}"/>.
/// Among 100 million states, the chance that two have one hash is below 1 in 3,000.
/// </summary>
internal sealed class SeenStates
{
    private ulong[] _hashes = new ulong[1024]; // 0 is a free place.

    public long Count { get; private set; }

    /// <summary>Returns false if the hash is there already.</summary>
    public bool Add(ulong hash)
    {
        ref var place = ref Find(hash);
        if (place != 0)
        {
            return false;
        }

        place = hash;
        if (++Count > _hashes.Length / 4 * 3)
        {
            var old = _hashes;
            _hashes = new ulong[2 * old.Length];
            foreach (var kept in old)
            {
                Find(kept) = kept;
            }
        }

        return true;
    }

    private ref ulong Find(ulong hash)
    {
        var mask = (ulong)_hashes.Length - 1;
        var index = hash & mask;
        while (_hashes[index] != 0 && _hashes[index] != hash)
        {
            index = (index + 1) & mask;
        }

        return ref _hashes[index];
    }
}
