using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.WireProtocol;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Limits how deeply the values in a client's message are nested (rule 25). Orleans reads them by recursion, and a
/// stack overflow ends the process. One message would be enough.
/// </summary>
/// <param name="types">
/// Prefixes of the type names that clients may send, in Orleans' format; none to allow all types. If a message does not
/// name the type of a value, the value has the type that the called method declares.
/// </param>
internal sealed class ClientValueCheck(IEnumerable<string> types)
{
    /// <summary>The longest type name, in bytes.</summary>
    public const int TypeNameBytesMax = 65_536;

    /// <summary>The most brackets and other signs in a type name that make Orleans' parser recurse.</summary>
    public const int TypeNamePartsMax = 1024;

    /// <summary>The prefix of the types of grain calls.</summary>
    public const string Calls = "(\"inv\",";

    private const int TypeVersionAndHashBytes = 1 + sizeof(int);
    private const int DepthFloor = 256;
    private const int DepthCeiling = 4000;

    /// <summary>Several times what Orleans' codecs need for one level, also before they are optimized.</summary>
    private const int StackBytesPerLevel = 2000;

    private static readonly SearchValues<byte> TypeNameParts = SearchValues.Create("[(*&+"u8);

    private readonly byte[][] _types = [.. types.Select(Encoding.UTF8.GetBytes)];

    /// <summary>
    /// The deepest nesting of objects. It depends on the stacks of threads, which have 8 MiB on most Linux systems, and
    /// about 1 MiB elsewhere.
    /// </summary>
    /// <remarks>Not in a static constructor, whose failure to get a thread would last as long as the process.</remarks>
    public static int DepthMax => field > 0 ? field : field = MeasureDepth();

    /// <summary>Returns why Orleans must not parse a type name; null if it may.</summary>
    public static string? FindInTypeName(ReadOnlySpan<byte> name) =>
        name.Length > TypeNameBytesMax ? TooLong(name.Length)
        : name.Length > TypeNamePartsMax && name.CountAny(TypeNameParts) > TypeNamePartsMax
            ? $"the name of the type '{ClientFrameCheck.Text(name)}' has more than {TypeNamePartsMax} nested parts"
        : null;

    /// <summary>Skips one value, without recursion and without creating objects.</summary>
    /// <returns>Why Orleans must not read the value; null if it may.</returns>
    /// <exception cref="FormatException">The value is not in Orleans' format.</exception>
    public string? Skip<TInput>(ref Reader<TInput> reader)
    {
        var depth = 0;
        do
        {
            var tag = new Tag(reader.ReadByte());
            if (tag.HasExtendedWireType)
            {
                depth -= tag.ExtendedWireType == ExtendedWireType.EndTagDelimited ? 1 : 0;
                continue;
            }

            if (tag.HasExtendedFieldId)
            {
                reader.ReadVarUInt32();
            }

            if (SkipType(ref reader, tag) is { } problem)
            {
                return problem;
            }

            depth += SkipContent(ref reader, tag.WireType);
        }
        while (depth > 0 && depth <= DepthMax);

        return depth <= DepthMax ? null
            : $"its values are nested more than {DepthMax} levels deep. Send a long chain of objects as a list";
    }

    private string? SkipType<TInput>(ref Reader<TInput> reader, Tag tag)
    {
        const string OnlyCalls = "but this silo accepts only calls of registers";
        switch (tag.SchemaType)
        {
            case SchemaType.Expected:
                return null;
            case SchemaType.Encoded:
                reader.Skip(TypeVersionAndHashBytes);
                var length = reader.ReadVarUInt32();
                if (length > TypeNameBytesMax)
                {
                    return TooLong(length);
                }

                var name = reader.TryReadBytes((int)length, out var whole) ? whole : reader.ReadBytes(length);
                return IsOpen(name) ? FindInTypeName(name)
                    : $"it contains a value of the type '{ClientFrameCheck.Text(name)}', {OnlyCalls}";
            default:
                reader.ReadVarUInt32(); // The number of a built-in type, or of one that was named before.
                var isOpen = _types.Length == 0
                    || tag.SchemaType == SchemaType.Referenced
                    || tag.WireType != WireType.TagDelimited;
                return isOpen ? null : $"it contains an object of a built-in type, {OnlyCalls}";
        }
    }

    private bool IsOpen(ReadOnlySpan<byte> name)
    {
        foreach (var type in _types)
        {
            if (name.StartsWith(type))
            {
                return true;
            }
        }

        return _types.Length == 0;
    }

    private static string TooLong(long length) =>
        $"the name of a type has {length} bytes, and the limit is {TypeNameBytesMax}";

    /// <summary>Counts the levels that fit on the stack of a new thread. The thread pool has the same size.</summary>
    private static int MeasureDepth()
    {
        var depth = new StrongBox<int>();
        var thread = new Thread(StackProbe.Descend);
        thread.Start(depth);
        thread.Join();
        return Math.Max(depth.Value, DepthFloor);
    }

    /// <returns>1 if the value is an object, with its fields to follow; otherwise 0.</returns>
    private static int SkipContent<TInput>(ref Reader<TInput> reader, WireType type)
    {
        switch (type)
        {
            case WireType.TagDelimited:
                return 1;
            case WireType.VarInt or WireType.Reference:
                reader.ReadVarUInt64();
                return 0;
            case WireType.LengthPrefixed:
                reader.Skip(reader.ReadVarUInt32());
                return 0;
            case WireType.Fixed32:
                reader.Skip(sizeof(int));
                return 0;
            case WireType.Fixed64:
                reader.Skip(sizeof(long));
                return 0;
            default:
                throw new FormatException($"A message contains a value of the unknown wire type {type}.");
        }
    }

    /// <summary>A class of its own: the thread would otherwise wait for the initializer that has started it.</summary>
    private static class StackProbe
    {
        public static void Descend(object? state)
        {
            var depth = (StrongBox<int>)state!;
            Span<byte> level = stackalloc byte[StackBytesPerLevel];
            if (depth.Value < DepthCeiling && RuntimeHelpers.TryEnsureSufficientExecutionStack())
            {
                depth.Value++;
                Descend(depth);
            }

            Use(level);
        }

        [MethodImpl(MethodImplOptions.NoInlining)] // Keeps the compiler from removing the allocation.
        private static void Use(Span<byte> level) => level[0] = 1;
    }
}
