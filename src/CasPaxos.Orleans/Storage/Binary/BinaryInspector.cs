using System.Collections.Concurrent;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;

namespace CasPaxos.Orleans.Storage;

internal enum MemberProblemKind
{
    /// <summary>A read would fail, or give another value than the stored one.</summary>
    Unreadable,

    /// <summary>The member has a stored value, but this build has no place for it.</summary>
    Dropped,
}

/// <summary>A stored member that does not fit a type of this build. It contains no values.</summary>
/// <param name="Kind">What would happen to the member.</param>
/// <param name="Type">The name of the type.</param>
/// <param name="Member">The name of the member, or <c>#</c> and its id; empty for the state as a whole.</param>
/// <param name="Reason">Continues a sentence that begins with the member, and gives the remedy.</param>
internal sealed record MemberProblem(MemberProblemKind Kind, string Type, string Member, string Reason)
{
    public static MemberProblem Dropped(string type, string member) => new(MemberProblemKind.Dropped, type, member,
        "is stored, but this build does not have it. Deploy a build that has it, or discard it with " +
        $"[RemovedMembers(\"{member}\")] on the type.");

    public override string ToString() => Member is "" ? $"{Type} {Reason}" : $"{Type}.{Member} {Reason}";
}

/// <summary>Compares payloads of Orleans' binary serializer with the types of this build. Thread-safe.</summary>
internal sealed class BinaryInspector(Serializer serializer)
{
    private readonly ConcurrentDictionary<Type, TypeShape> _shapes = [];

    /// <summary>Lists the members that cannot be read, and those that the type has no place for.</summary>
    /// <param name="type">The type as which the payload would be read.</param>
    /// <param name="payload">The output of the serializer.</param>
    /// <param name="shape">Without it, swapped ids and types with the same wire format go unnoticed.</param>
    public IReadOnlyList<MemberProblem> Inspect(
        Type type, ReadOnlyMemory<byte> payload, ReadOnlyMemory<byte> shape = default) =>
        [.. new ShapeComparison(this, new(shape.Span), type, payload).Problems];

    /// <summary>
    /// Returns what to read in place of a payload without a shape: the same, but with <see cref="Decimals"/> for the
    /// floating-point numbers whose members have become decimals.
    /// </summary>
    public ReadOnlyMemory<byte> RoundDecimals(Type type, ReadOnlyMemory<byte> payload)
    {
        try
        {
            return new ShapeComparison(this, new([]), type, payload) is { Substitutes.Count: > 0 } comparison
                ? new WireWriter(comparison.Root!, comparison.Substitutes).ToArray()
                : payload;
        }
        catch (Exception failure) when (failure is IOException or TypeLoadException)
        {
            return payload; // A member that is not stored has a type that cannot be loaded. Orleans does not need it.
        }
    }

    /// <summary>Returns the shape for a payload that names these types, in this order.</summary>
    public byte[] Describe(Type type, ReadOnlySpan<Type> named)
    {
        if (named.IsEmpty)
        {
            return ShapeOf(type).Line;
        }

        var shape = new List<byte>(ShapeOf(type).Line);
        foreach (var one in named)
        {
            shape.Add((byte)'\n');
            shape.AddRange(ShapeOf(one).Line);
        }

        return [.. shape];
    }

    public TypeShape ShapeOf(Type type) =>
        _shapes.GetOrAdd(type, static (type, serializer) => new(type, serializer), serializer);

    /// <returns>Null if this build has no such type, or does not allow it.</returns>
    public Type? FindType(WireTypeName name)
    {
        using var session = serializer.SessionPool.GetSession();
        if (name.WellKnownId is { } id)
        {
            return session.WellKnownTypes.TryGetWellKnownType(id, out var type) ? type : null;
        }

        try
        {
            var reader = Reader.Create(name.Encoded.Span, session);
            return session.TypeCodec.TryRead(ref reader);
        }
#pragma warning disable CA1031 // Orleans' parser of names, its filters and the loader have no common exception.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }
}
