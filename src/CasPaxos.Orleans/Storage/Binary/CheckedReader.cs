using Orleans.Serialization;
using Orleans.Serialization.Session;

namespace CasPaxos.Orleans.Storage;

/// <summary>Reads a binary record with its stored values, or fails and names the member.</summary>
/// <remarks>
/// If the stored shape is the one that this build would write, the check is a comparison of those bytes. Only
/// otherwise is the payload examined.
/// </remarks>
internal sealed class CheckedReader(Serializer serializer, BinaryInspector inspector)
{
    private const int ProblemsShownMax = 3;

    /// <returns>The state, and its stored members that this build does not have, if there are any.</returns>
    /// <exception cref="InvalidDataException">A member would not get its stored value.</exception>
    public (T? State, KeptMembers? Kept) Read<T>(GrainStateRecord record)
    {
        var lines = record.Shape.Span;
        var comparison = TrySkipLine(ref lines, typeof(T)) ? null : RequireReadable<T>(record);
        return Deserialize<T>(record, comparison, lines);
    }

    private (T? State, KeptMembers? Kept) Deserialize<T>(
        GrainStateRecord record, ShapeComparison? comparison, ReadOnlySpan<byte> lines)
    {
        var payload = comparison is { Substitutes.Count: > 0 }
            ? new WireWriter(comparison.Root!, comparison.Substitutes).ToArray()
            : record.Payload.Span;
        using var session = serializer.SessionPool.GetSession();
        T? state;
        try
        {
            state = serializer.Deserialize<T>(payload, session);
        }
        catch (Exception) when (comparison is null)
        {
            RequireReadable<T>(record); // Orleans' exception names no member.
            throw;
        }

        if (comparison is null && !AreNamedTypesUnchanged(lines, session.ReferencedTypes))
        {
            comparison = RequireReadable<T>(record);
            if (comparison.Substitutes.Count > 0)
            {
                return Deserialize<T>(record, comparison, lines);
            }
        }

        return (state, comparison is { UnknownFields.Count: > 0 } ? new(comparison, session.ReferencedObjects) : null);
    }

    private bool AreNamedTypesUnchanged(ReadOnlySpan<byte> lines, ReferencedTypeCollection named)
    {
        for (uint number = 1; !lines.IsEmpty; number++)
        {
            if (!named.TryGetReferencedType(number, out var type) || type is null || !TrySkipLine(ref lines, type))
            {
                return false;
            }
        }

        return true;
    }

    private bool TrySkipLine(ref ReadOnlySpan<byte> lines, Type type)
    {
        var line = inspector.ShapeOf(type).Line;
        if (!lines.StartsWith(line) || lines[line.Length..] is not ([] or [(byte)'\n', ..]))
        {
            return false;
        }

        lines = lines[Math.Min(line.Length + 1, lines.Length)..];
        return true;
    }

    private ShapeComparison RequireReadable<T>(GrainStateRecord record)
    {
        var comparison = new ShapeComparison(inspector, new(record.Shape.Span), typeof(T), record.Payload);
        var problems = comparison.Problems.Where(static one => one.Kind == MemberProblemKind.Unreadable)
            .DistinctBy(static one => (one.Type, one.Reason)).Take(ProblemsShownMax).ToList();
        return problems is [] ? comparison : throw new InvalidDataException(
            $"This build cannot read a stored {typeof(T).Name}. {string.Join(' ', problems)} The stored state is " +
            "unchanged, and the build that wrote it can read it.");
    }
}
