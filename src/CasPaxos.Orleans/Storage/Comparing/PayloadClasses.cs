using System.Collections.Concurrent;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Notices when the JSON of a state names a class for the first time. The type of a member cannot foretell that: behind
/// an <c>IReadOnlyList</c> may be a list today, and the unreadable class of a collection expression tomorrow.
/// </summary>
internal sealed class PayloadClasses
{
    /// <summary>The data of an application may look like such names, and have no end.</summary>
    private const int NamesMax = 10_000;

    /// <summary>Hashes, so that a write allocates nothing. A collision only omits a check.</summary>
    private readonly ConcurrentDictionary<(Type State, int Name), bool> _seen = [];
    private readonly ConcurrentDictionary<Type, bool> _failed = [];
    private int _count;

    private static ReadOnlySpan<byte> Marker => "\"$type\":"u8;

    /// <summary>True if states of a class with all these names were read back, and none has ever failed.</summary>
    public bool HasPassed(Type state, ReadOnlySpan<byte> payload)
    {
        var hasPassed = _seen.ContainsKey((state, 0)) && !_failed.ContainsKey(state);
        while (hasPassed && _count < NamesMax && TryTakeName(ref payload, out var name))
        {
            hasPassed = _seen.ContainsKey((state, HashOf(name)));
        }

        return hasPassed;
    }

    public void Pass(Type state, ReadOnlySpan<byte> payload)
    {
        Add(state, name: 0);
        while (_count < NamesMax && TryTakeName(ref payload, out var name))
        {
            Add(state, HashOf(name));
        }
    }

    /// <summary>The cause may be a value, which no name shows. So all later states are read back.</summary>
    public void Fail(Type state) => _failed.TryAdd(state, true);

    private static int HashOf(ReadOnlySpan<byte> name)
    {
        var hash = new HashCode();
        hash.AddBytes(name);
        return hash.ToHashCode();
    }

    private static bool TryTakeName(ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> name)
    {
        var start = rest.IndexOf(Marker);
        rest = start < 0 ? [] : rest[(start + Marker.Length)..].TrimStart(" \""u8);
        name = rest[..Math.Max(0, rest.IndexOf((byte)'"'))];
        return start >= 0;
    }

    private void Add(Type state, int name)
    {
        if (_seen.TryAdd((state, name), true))
        {
            Interlocked.Increment(ref _count);
        }
    }
}
