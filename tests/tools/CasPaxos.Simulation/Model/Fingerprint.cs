using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using CasPaxos.Changes;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>
/// A hash over all fields of an object, private ones too, and over everything that they refer to. So the model needs no
/// knowledge of the shipped classes to see that two of their objects will act alike.
/// </summary>
internal static class Fingerprint
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, (UInt128 Name, FieldInfo[] Fields)> Types = new();

    public static UInt128 Of(object? thing) => thing switch
    {
        null or ChangeCatalog or ProposerSettings or Random => 0, // Without influence.
        string text => OfBytes(MemoryMarshal.AsBytes(text.AsSpan())),
        IConvertible number => Mix(1, unchecked((ulong)number.ToInt64(null))),
        Guid id => Mix(2, Unsafe.BitCast<Guid, UInt128>(id)),
        ReadOnlyMemory<byte> bytes => OfBytes(bytes.Span),
        Configuration one => Mix(
            Mix(Mix(Of(one.Epoch), Of(one.All.Bits)), Of(one.Halves[^1].Weights)),
            one.Floors == default ? 0 : Of(one.Floors)),
        IEnumerable items => items.Cast<object>().Aggregate((UInt128)3, static (hash, item) => Mix(hash, Of(item))),
        _ => OfFields(thing),
    };

    private static UInt128 OfFields(object thing)
    {
        var (hash, fields) = Types.GetOrAdd(thing.GetType(), static type => (Of(type.FullName), FieldsOf(type)));
        foreach (var field in fields)
        {
            hash = Mix(hash, Of(field.GetValue(thing)));
        }

        return hash;
    }

    private static UInt128 OfBytes(ReadOnlySpan<byte> bytes)
    {
        UInt128 hash = 4;
        foreach (var one in bytes)
        {
            hash = Mix(hash, one);
        }

        return hash;
    }

    private static UInt128 Mix(UInt128 hash, UInt128 part)
    {
        var factor = new UInt128(0x9e3779b97f4a7c15, 0xf39cc0605cedc835);
        hash = unchecked(((hash * factor) + part) * factor);
        return hash ^ (hash >> 64);
    }

    private static FieldInfo[] FieldsOf(Type? type) =>
        type is null ? [] : [.. type.GetFields(Declared), .. FieldsOf(type.BaseType)];
}

/// <summary>Gives small numbers to things. Things with the same fingerprint have the same number.</summary>
internal sealed class Numbering<TThing>
    where TThing : notnull
{
    private readonly Dictionary<UInt128, int> _numbers = [];
    private readonly List<TThing> _things = [];

    public TThing this[int number] => _things[number];

    /// <summary>Returns the number of a thing. With <paramref name="essence"/>, only that part is compared.</summary>
    public int Of(TThing thing, object? essence = null)
    {
        var fingerprint = Fingerprint.Of(essence ?? thing);
        if (_numbers.TryAdd(fingerprint, _things.Count))
        {
            _things.Add(thing);
        }

        return _numbers[fingerprint];
    }
}
