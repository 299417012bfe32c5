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
/// <see cref="Packing"/>). The content is the version, if it is above 1; the shape, if there is one; and the payload.
/// A name and a shape begin with their length. Numbers have four bytes, little-endian. A record has the lowest format
/// that can hold it: 3 with a version, 2 if it is packed or has a shape, and otherwise 1.
/// The head of an <see cref="ExpiryMark"/> may precede the record.
/// </remarks>
internal readonly record struct GrainStateRecord(bool Cleared, string? FullName, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The version of a state whose class declares none.</summary>
    public const int FirstVersion = 1;

    private const byte Format = 3;
    private const byte SecondFormat = 2;
    private const byte FirstFormat = 1;
    private const int HeadBytes = 2;

    [Flags]
    private enum Flags : byte
    {
        Cleared = 1,
        FullName = 2,
        Binary = 4,
        Packed = 8,
        Versioned = 16,
    }

    /// <summary>Names the members, if Orleans' binary serializer has written the payload; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Shape { get; init; }

    /// <summary>The <see cref="StateVersionAttribute"/> of the class that has written the payload.</summary>
    public int Version { get => Math.Max(field, FirstVersion); init; }

    public bool IsBinary => !Shape.IsEmpty;

    /// <summary>The size without packing, to which limits apply.</summary>
    public int Length =>
        HeadBytes + NameBytes + VersionBytes + (IsBinary ? sizeof(int) + Shape.Length : 0) + Payload.Length;

    private bool HasVersion => Version > FirstVersion;

    private int VersionBytes => HasVersion ? sizeof(int) : 0;

    private int NameBytes => FullName is null ? 0 : sizeof(int) + Encoding.UTF8.GetByteCount(FullName);

    /// <summary>Returns the value that a clear leaves.</summary>
    public static byte[] EncodeCleared(string? fullName) => new GrainStateRecord(true, fullName, default).Encode();

    /// <summary>Encodes the record.</summary>
    /// <param name="packs">True to pack the content if that is worth it.</param>
    public byte[] Encode(bool packs = false)
    {
        var start = HeadBytes + NameBytes;
        var plain = packs && !IsBinary && !HasVersion ? null : WriteContent(start);
        var packed = packs ? Packing.TryPack(plain is null ? Payload.Span : plain.AsSpan(start), start) : null;
        var bytes = packed ?? plain ?? WriteContent(start);
        bytes[0] = HasVersion ? Format : IsBinary || packed is not null ? SecondFormat : FirstFormat;
        bytes[1] = (byte)((Cleared ? Flags.Cleared : 0) | (FullName is null ? 0 : Flags.FullName)
            | (IsBinary ? Flags.Binary : 0) | (packed is null ? 0 : Flags.Packed) | (HasVersion ? Flags.Versioned : 0));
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
        or [SecondFormat, >= (byte)Flags.Binary and < (byte)Flags.Versioned, ..]
        or [Format, >= (byte)Flags.Versioned and < 2 * (byte)Flags.Versioned, ..];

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
    /// <param name="withContent">False to leave out version, shape and payload, and save the unpacking.</param>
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
        var version = flags.HasFlag(Flags.Versioned) ? ReadVersion(key, ref rest) : default;
        var shape = flags.HasFlag(Flags.Binary) ? ReadCounted(key, ref rest) : default;
        return record with { Version = version, Shape = shape, Payload = rest };
    }

    private static int ReadVersion(RegisterKey key, ref ReadOnlyMemory<byte> rest)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(rest.Span, out var version) || version <= FirstVersion)
        {
            throw new InvalidDataException($"Register '{key}' contains a grain state whose version is damaged.");
        }

        rest = rest[sizeof(int)..];
        return version;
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
        if (HasVersion)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(start), Version);
        }

        if (IsBinary)
        {
            WriteCounted(Shape.Span, bytes.AsSpan(start + VersionBytes));
        }

        Payload.Span.CopyTo(bytes.AsSpan(^Payload.Length));
        return bytes;
    }
}
