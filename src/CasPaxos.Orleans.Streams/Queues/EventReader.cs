using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Storage;
using Orleans.Serialization;
using Orleans.Serialization.Session;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Reads stored events. If a member has changed from a floating-point type to decimal, Orleans would give it the digits
/// of the binary fraction. Safe for concurrent use.
/// </summary>
internal sealed class EventReader(Serializer serializer)
{
    private static readonly ConditionalWeakTable<Serializer, EventReader> Readers = [];

    private readonly BinaryInspector _inspector = new(serializer);
    private readonly ConcurrentDictionary<Type, bool> _hasDecimals = [];

    public static EventReader Of(Serializer serializer) => Readers.GetValue(serializer, static one => new(one));

    /// <summary>Examines the payload only if one of its types has a decimal, since that is slow.</summary>
    public T Read<T>(ReadOnlyMemory<byte> payload)
    {
        using var session = serializer.SessionPool.GetSession();
        var read = serializer.Deserialize<T>(payload.Span, session)!;
        if (!NamesDecimals(session.ReferencedTypes) && !HasDecimals(typeof(T)))
        {
            return read;
        }

        var rounded = _inspector.RoundDecimals(typeof(T), payload);
        return rounded.Equals(payload) ? read : serializer.Deserialize<T>(rounded.Span)!;
    }

    private bool NamesDecimals(ReferencedTypeCollection named)
    {
        for (uint number = 1; named.TryGetReferencedType(number, out var type); number++)
        {
            if (type is not null && HasDecimals(type))
            {
                return true;
            }
        }

        return false;
    }

    private bool HasDecimals(Type type) => _hasDecimals.GetOrAdd(type, FindDecimals, _inspector);

    private static bool FindDecimals(Type type, BinaryInspector inspector)
    {
        try
        {
            return inspector.ShapeOf(type).Line.AsSpan().IndexOf("Decimal"u8) >= 0;
        }
        catch (Exception failure) when (failure is IOException or TypeLoadException)
        {
            return false; // A member that is not stored has a type that cannot be loaded.
        }
    }
}
