using System.Buffers.Binary;
using System.Security.Cryptography;

namespace CasPaxos.Roots;

/// <summary>
/// A value in parts (rule 35). A writer uploads the parts under an id that is bound to the register's ETag. Then one
/// compare-and-swap on that ETag makes the register their root. ETags never return, so the upload can be committed
/// only while the register is unchanged, and the collector keeps its parts exactly that long.
/// </summary>
/// <remarks>
/// The body of the root: a byte of flags; if the root shows another ETag than its own, that ETag's creation id and
/// version; the <see cref="ExpiryMark"/>, if the value may expire; and the manifest, if there is a value.
/// </remarks>
internal static class LargeValue
{
    /// <summary>The largest value: 64 MiB, and 64 KiB for what a serializer adds to data of that size.</summary>
    public const int BytesMax = (64 * 1024 * 1024) + (64 * 1024);

    private const byte ShowsETag = 1;
    private const byte HasManifest = 2;
    private const byte HasMark = 4;
    private const int ETagBytes = 24;
    private const int BoundBytes = 8;

    /// <summary>
    /// A root that shows no value. A first upload is bound to this, because the ETag "absent" can return.
    /// </summary>
    public static ReadOnlyMemory<byte> Placeholder { get; } = Encode(manifest: null, shown: ETag.Absent);

    /// <summary>Returns what any register holds. A value that is no root of a large value stands for itself.</summary>
    /// <exception cref="FormatException">The root is damaged, or has a newer format.</exception>
    public static StoredValue Open(Snapshot register)
    {
        if (ExpiryMark.HasHead(register.Payload.Span))
        {
            return ExpiryMark.Open(register);
        }

        if (!Root.IsRoot(register.Payload.Span) || Root.Decode(register.Payload) is not { Kind: RootKind.Value } root)
        {
            return new StoredValue(register.ETag, register.Payload, Manifest: null);
        }

        var body = root.Body.Span;
        var (showsETag, hasMark, hasManifest) = body is [var flags and > 0 and < 2 * HasMark and not HasMark, ..]
            ? ((flags & ShowsETag) != 0, (flags & HasMark) != 0, (flags & HasManifest) != 0)
            : throw new FormatException("The root of the value has flags that this version does not know.");
        if (body.Length != LengthOf(showsETag, hasMark, hasManifest))
        {
            throw new FormatException($"The root of the value has a body of {body.Length} bytes.");
        }

        var etag = showsETag
            ? new ETag(new Guid(body[1..17], bigEndian: true), BinaryPrimitives.ReadInt64LittleEndian(body[17..]))
            : register.ETag;
        var manifest = hasManifest ? Manifest.Read(body[^Manifest.EncodedBytes..]) : default(Manifest?);
        return manifest?.Length > BytesMax
            ? throw new FormatException($"The root names a value of {manifest.Value.Length} bytes.")
            : new StoredValue(etag, Inline: default, manifest)
            {
                Mark = hasMark ? ExpiryMark.Read(body[LengthOf(showsETag, false, false)..]) : default,
            };
    }

    /// <summary>Returns the root of a value.</summary>
    /// <param name="manifest">The parts; null for no value.</param>
    /// <param name="shown">
    /// Null for a new value. To end uploads without a change that writers notice: the ETag that they know.
    /// </param>
    public static byte[] Encode(Manifest? manifest, ETag? shown = null) => Encode(manifest, shown, mark: default);

    /// <summary>Does the same for a value that may expire.</summary>
    internal static byte[] Encode(Manifest? manifest, ETag? shown, ExpiryMark mark)
    {
        var body = new byte[LengthOf(shown is not null, mark.IsSet, manifest is not null)];
        body[0] = (byte)((shown is null ? 0 : ShowsETag) | (mark.IsSet ? HasMark : 0)
            | (manifest is null ? 0 : HasManifest));
        if (mark.IsSet)
        {
            mark.Write(body.AsSpan(LengthOf(shown is not null, false, false)));
        }

        if (shown is { } etag)
        {
            etag.CreationId.TryWriteBytes(body.AsSpan(1), bigEndian: true, out _);
            BinaryPrimitives.WriteInt64LittleEndian(body.AsSpan(17), etag.Version);
        }

        manifest?.Write(body.AsSpan(body.Length - Manifest.EncodedBytes));
        return new Root(RootKind.Value, manifest is { } parts ? [parts.Range] : [], [], body).Encode();
    }

    /// <summary>Returns the id of a new upload: half a hash of the register's own ETag, and half random.</summary>
    /// <param name="register">The ETag on which the commit will be conditional; not absent.</param>
    /// <param name="random">A new random number. Uploads must share no parts.</param>
    public static Guid UploadId(ETag register, long random)
    {
        Span<byte> bytes = stackalloc byte[ETagBytes];
        register.CreationId.TryWriteBytes(bytes, bigEndian: true, out _);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], register.Version);
        Span<byte> id = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes, id);
        BinaryPrimitives.WriteInt64LittleEndian(id[BoundBytes..], random);
        return new Guid(id[..16], bigEndian: true);
    }

    /// <summary>True if an upload can still be committed to a register that has this ETag.</summary>
    public static bool IsBound(Guid upload, ETag register)
    {
        Span<byte> id = stackalloc byte[16];
        upload.TryWriteBytes(id, bigEndian: true, out _);
        return upload == UploadId(register, BinaryPrimitives.ReadInt64LittleEndian(id[BoundBytes..]));
    }

    private static int LengthOf(bool showsETag, bool hasMark, bool hasManifest) =>
        1 + (showsETag ? ETagBytes : 0) + (hasMark ? ExpiryMark.EncodedBytes : 0)
        + (hasManifest ? Manifest.EncodedBytes : 0);
}
