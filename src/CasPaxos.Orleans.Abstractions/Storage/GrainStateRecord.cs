using System.Buffers.Binary;
using System.Text;

namespace CasPaxos.Orleans.Storage;

/// <summary>The value in the register of a grain's state: the state, or a marker that it was cleared.</summary>
/// <param name="Cleared">True if the state was cleared.</param>
/// <param name="FullName">See <see cref="GrainStateKey.FullName"/>.</param>
/// <param name="Payload">The output of the serializer; empty if the state was cleared.</param>
/// <remarks>
/// Format: a format byte, 1; a byte of flags; if there is a full name, its length in four bytes, little-endian, and its
/// UTF-8; and the payload.
/// </remarks>
internal readonly record struct GrainStateRecord(bool Cleared, string? FullName, ReadOnlyMemory<byte> Payload)
{
    private const byte Format = 1;
    private const byte ClearedFlag = 1;
    private const byte FullNameFlag = 2;
    private const int HeadBytes = 2;

    /// <summary>Encodes the record.</summary>
    public byte[] Encode()
    {
        var nameBytes = FullName is null ? 0 : sizeof(int) + Encoding.UTF8.GetByteCount(FullName);
        var bytes = new byte[HeadBytes + nameBytes + Payload.Length];
        bytes[0] = Format;
        bytes[1] = (byte)((Cleared ? ClearedFlag : 0) | (FullName is null ? 0 : FullNameFlag));
        if (FullName is not null)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(HeadBytes), nameBytes - sizeof(int));
            Encoding.UTF8.GetBytes(FullName, bytes.AsSpan(HeadBytes + sizeof(int)));
        }

        Payload.Span.CopyTo(bytes.AsSpan(HeadBytes + nameBytes));
        return bytes;
    }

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
    public static GrainStateRecord Parse(RegisterKey key, ReadOnlyMemory<byte> bytes)
    {
        var span = bytes.Span;
        if (span.Length < HeadBytes || span[0] != Format || (span[1] & ~(ClearedFlag | FullNameFlag)) != 0)
        {
            throw new InvalidDataException(
                $"Register '{key}' does not contain a grain's state in a format that this version knows: " +
                $"it begins with {Convert.ToHexString(span[..Math.Min(HeadBytes, span.Length)])}, not with " +
                $"{Format:X2} and flags up to {ClearedFlag | FullNameFlag:X2}.");
        }

        var rest = bytes[HeadBytes..];
        string? name = null;
        if ((span[1] & FullNameFlag) != 0)
        {
            var length = rest.Length < sizeof(int) ? -1 : BinaryPrimitives.ReadInt32LittleEndian(rest.Span);
            if (length < 0 || length > rest.Length - sizeof(int))
            {
                throw new InvalidDataException($"Register '{key}' contains a truncated grain state.");
            }

            name = Encoding.UTF8.GetString(rest.Span.Slice(sizeof(int), length));
            rest = rest[(sizeof(int) + length)..];
        }

        return new GrainStateRecord((span[1] & ClearedFlag) != 0, name, rest);
    }
}
