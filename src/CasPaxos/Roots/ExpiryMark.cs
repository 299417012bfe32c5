using System.Buffers.Binary;

namespace CasPaxos.Roots;

/// <summary>Says that a grain's state may expire (rule E1). The default value says that it may not.</summary>
/// <param name="Storage">A hash of the storage's name. Keys do not show it, and storages may share a prefix.</param>
/// <param name="AgeSeconds">The age of the writer's setting, by which readers have renewed the stamp.</param>
/// <param name="Stamp">The storage's expiry clock at a recent use, in milliseconds; 0 if the age has not begun.</param>
/// <remarks>
/// The root of a large value has the mark in its body. Any other value follows a head: 7 bytes of magic; the format, 1;
/// the mark; and the version that the register shows, or 0 for its own. Numbers are little-endian.
/// </remarks>
internal readonly record struct ExpiryMark(uint Storage, int AgeSeconds, long Stamp)
{
    /// <summary>The number of the stored format.</summary>
    public const byte Format = 1;

    public const int EncodedBytes = 16;

    /// <summary>Always the same, so that a renewal fits wherever the write has fitted.</summary>
    public const int HeadBytes = MarkStart + EncodedBytes + sizeof(long);

    private const int MarkStart = 8;

    public bool IsSet => AgeSeconds > 0;

    /// <summary>The same mark with an age that has not begun.</summary>
    public ExpiryMark Unstamped => this with { Stamp = 0 };

    /// <summary>FF, 00 and "CPexp". No text and no grain state begins with FF.</summary>
    private static ReadOnlySpan<byte> Magic => [0xFF, 0x00, 0x43, 0x50, 0x65, 0x78, 0x70];

    /// <summary>True if a value begins with the head, in whatever format.</summary>
    public static bool HasHead(ReadOnlySpan<byte> value) => value.StartsWith(Magic);

    /// <summary>Returns a value without its head. A head that this version cannot read stays.</summary>
    public static ReadOnlyMemory<byte> SkipHead(ReadOnlyMemory<byte> value) => value[HeadLength(value.Span)..];

    /// <summary>Returns the length of the head; 0 if there is none that this version can read.</summary>
    public static int HeadLength(ReadOnlySpan<byte> value) =>
        HasHead(value) && value.Length >= HeadBytes && value[Magic.Length] == Format ? HeadBytes : 0;

    /// <summary>Returns what a register holds whose value has the head.</summary>
    /// <exception cref="FormatException">The head is truncated, or has a newer format.</exception>
    public static StoredValue Open(Snapshot register)
    {
        var bytes = register.Payload.Span;
        if (HeadLength(bytes) == 0)
        {
            throw new FormatException(
                $"Its mark of expiry is truncated, or does not have format {Format}. Use a newer version.");
        }

        var shown = BinaryPrimitives.ReadInt64LittleEndian(bytes[(MarkStart + EncodedBytes)..]);
        var etag = shown == 0 ? register.ETag : register.ETag with { Version = shown };
        return new(etag, register.Payload[HeadBytes..], Manifest: null) { Mark = Read(bytes[MarkStart..]) };
    }

    public static ExpiryMark Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadUInt32LittleEndian(bytes),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]),
        BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Storage);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], AgeSeconds);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Stamp);
    }

    /// <summary>Returns the payload of a register that holds a value with this mark.</summary>
    /// <param name="value">The value, in one piece or in parts.</param>
    /// <param name="shown">
    /// Null for a new value. For a change that writers must not notice: the ETag that they know.
    /// </param>
    public ReadOnlyMemory<byte> Attach(StoredValue value, ETag? shown) => value.Manifest is { } manifest
        ? LargeValue.Encode(manifest, shown, this)
        : Attach(value.Inline, shown);

    /// <summary>Does the same for a value in one piece. Without a mark and an ETag, it needs no head.</summary>
    public ReadOnlyMemory<byte> Attach(ReadOnlyMemory<byte> value, ETag? shown = null)
    {
        if (!IsSet && shown is null)
        {
            return value;
        }

        // A change keeps the creation id, so the version is enough.
        var bytes = new byte[HeadBytes + value.Length];
        Magic.CopyTo(bytes);
        bytes[Magic.Length] = Format;
        Write(bytes.AsSpan(MarkStart));
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(MarkStart + EncodedBytes), shown?.Version ?? 0);
        value.Span.CopyTo(bytes.AsSpan(HeadBytes));
        return bytes;
    }
}
