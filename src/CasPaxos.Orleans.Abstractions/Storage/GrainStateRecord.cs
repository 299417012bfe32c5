using System.Buffers.Binary;
using System.Text;
using CasPaxos.Registers;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage;

/// <summary>The value in the register of a grain's state: the state, or a marker that it was cleared.</summary>
/// <param name="Cleared">True if the state was cleared.</param>
/// <param name="FullName">See <see cref="GrainStateKey.FullName"/>.</param>
/// <param name="Payload">The output of the serializer; empty if the state was cleared.</param>
/// <remarks>
/// Format: a format byte; a byte of flags; the full name, if there is one; and the content, which may be packed (see
/// <see cref="Packing"/>). The content is the shape, if there is one, and the payload. A name and a shape begin with
/// their length in four bytes, little-endian. A record that is not packed and has no shape keeps format 1. The
/// head of an <see cref="ExpiryMark"/> may precede the record.
/// </remarks>
internal readonly record struct GrainStateRecord(bool Cleared, string? FullName, ReadOnlyMemory<byte> Payload)
{
    private const byte Format = 2;
    private const byte FirstFormat = 1;
    private const int HeadBytes = 2;

    [Flags]
    private enum Flags : byte
    {
        Cleared = 1,
        FullName = 2,
        Binary = 4,
        Packed = 8,
    }

    /// <summary>Names the members, if Orleans' binary serializer has written the payload; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Shape { get; init; }

    public bool IsBinary => !Shape.IsEmpty;

    /// <summary>The size without packing, to which limits apply.</summary>
    public int Length => HeadBytes + NameBytes + (IsBinary ? sizeof(int) + Shape.Length : 0) + Payload.Length;

    private int NameBytes => FullName is null ? 0 : sizeof(int) + Encoding.UTF8.GetByteCount(FullName);

    /// <summary>Returns the value that a clear leaves.</summary>
    public static byte[] EncodeCleared(string? fullName) => new GrainStateRecord(true, fullName, default).Encode();

    /// <summary>Encodes the record.</summary>
    /// <param name="packs">True to pack the content if that is worth it.</param>
    public byte[] Encode(bool packs = false)
    {
        var start = HeadBytes + NameBytes;
        var plain = packs && !IsBinary ? null : WriteContent(start);
        var packed = packs ? Packing.TryPack(plain is null ? Payload.Span : plain.AsSpan(start), start) : null;
        var bytes = packed ?? plain ?? WriteContent(start);
        bytes[0] = IsBinary || packed is not null ? Format : FirstFormat;
        bytes[1] = (byte)((Cleared ? Flags.Cleared : 0) | (FullName is null ? 0 : Flags.FullName)
            | (IsBinary ? Flags.Binary : 0) | (packed is null ? 0 : Flags.Packed));
        if (FullName is not null)
        {
            WriteCounted(Encoding.UTF8.GetBytes(FullName), bytes.AsSpan(HeadBytes));
        }

        return bytes;
    }

    /// <summary>Returns the payload for people and tools: that of the binary serializer as JSON.</summary>
    public ReadOnlyMemory<byte> ToReadable() =>
        IsBinary ? BinaryStateText.TryRender(Shape, Payload) ?? Payload : Payload;

    /// <summary>False if a value is surely no state that this version can read.</summary>
    public static bool HasKnownHead(ReadOnlySpan<byte> value) =>
        value[ExpiryMark.HeadLength(value)..] is [FirstFormat, < (byte)Flags.Binary, ..]
        or [Format, >= (byte)Flags.Binary and < 2 * (byte)Flags.Packed, ..];

    /// <summary>Decodes the value of a key that <see cref="Encode"/> has written.</summary>
    /// <exception cref="InvalidDataException">
    /// The value is no grain state, has a newer format, or belongs to another grain.
    /// </exception>
    public static GrainStateRecord Decode(GrainStateKey key, ReadOnlyMemory<byte> bytes) =>
        Parse(key.Register, bytes) is var record && record.FullName == key.FullName ? record
            : throw new InvalidDataException(
                $"Register '{key.Register}' contains the state '{record.FullName ?? key.Register.Text}', but the " +
                $"state '{key.FullName ?? key.Register.Text}' was expected.");

    /// <summary>Does the same as <see cref="Decode"/> for the state of any grain.</summary>
    /// <param name="key">The register.</param>
    /// <param name="bytes">Its value.</param>
    /// <param name="withContent">False to leave the payload and the shape empty, and save the unpacking.</param>
    public static GrainStateRecord Parse(RegisterKey key, ReadOnlyMemory<byte> bytes, bool withContent = true)
    {
        if (!HasKnownHead(bytes.Span))
        {
            throw new InvalidDataException(
                $"Register '{key}' does not contain a grain's state in a format that this version knows: it begins " +
                $"with {Convert.ToHexString(bytes.Span[..Math.Min(HeadBytes, bytes.Length)])}, not with a format up " +
                $"to {Format:X2} and its flags.");
        }

        bytes = ExpiryMark.SkipHead(bytes);
        var flags = (Flags)bytes.Span[1];
        var rest = bytes[HeadBytes..];
        var name = flags.HasFlag(Flags.FullName) ? Encoding.UTF8.GetString(ReadCounted(key, ref rest).Span) : null;
        var record = new GrainStateRecord(flags.HasFlag(Flags.Cleared), name, Payload: default);
        if (!withContent)
        {
            return record;
        }

        rest = !flags.HasFlag(Flags.Packed) ? rest : Packing.TryUnpack(rest.Span, LargeValue.BytesMax)
            ?? throw new InvalidDataException(
                $"Register '{key}' contains a compressed grain state that is damaged, or larger than 64 MiB.");
        var shape = flags.HasFlag(Flags.Binary) ? ReadCounted(key, ref rest) : default;
        return record with { Shape = shape, Payload = rest };
    }

    private static void WriteCounted(ReadOnlySpan<byte> part, Span<byte> target)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, part.Length);
        part.CopyTo(target[sizeof(int)..]);
    }

    private static ReadOnlyMemory<byte> ReadCounted(RegisterKey key, ref ReadOnlyMemory<byte> rest)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(rest.Span, out var length)
            || length <= 0 || length > rest.Length - sizeof(int))
        {
            throw new InvalidDataException($"Register '{key}' contains a truncated grain state.");
        }

        var part = rest.Slice(sizeof(int), length);
        rest = rest[(sizeof(int) + length)..];
        return part;
    }

    private byte[] WriteContent(int start)
    {
        var bytes = new byte[Length];
        if (IsBinary)
        {
            WriteCounted(Shape.Span, bytes.AsSpan(start));
        }

        Payload.Span.CopyTo(bytes.AsSpan(^Payload.Length));
        return bytes;
    }
}
