using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using Orleans.Serialization.Buffers;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// The header of an Orleans message, in network protocol version 1. Orleans' own type is internal.
/// <see cref="WireFormatCheck"/> compares the two when a silo starts.
/// </summary>
internal readonly ref struct MessageHeader
{
    /// <summary>A message begins with the lengths of its header and of its body.</summary>
    public const int LengthsBytes = 2 * sizeof(int);

    public const uint HasRequestContext = 1 << 4;
    public const uint HasInterfaceVersion = 1 << 5;
    public const uint HasInterfaceType = 1 << 6;
    public const uint HasCacheInvalidation = 1 << 7;
    public const uint HasTimeToLive = 1 << 8;

    public const uint OptionalFields =
        HasRequestContext | HasInterfaceVersion | HasInterfaceType | HasCacheInvalidation | HasTimeToLive;

    private const uint DirectionMask = 0xF << 16;
    private const uint Request = 1 << 16;
    private const uint Response = 2 << 16;

    /// <summary>The flags of a response whose body is an exception.</summary>
    public const uint ErrorResponse = Response | (2 << 20);

    private readonly ReadOnlySpan<byte> _targetSilo;

    /// <summary>Reads a header. Malformed bytes can cause any exception.</summary>
    public MessageHeader(ReadOnlySpan<byte> bytes)
    {
        var reader = Reader.Create(bytes, null!);
        Flags = reader.ReadUInt32();
        Id = reader.ReadInt64();
        SenderType = ReadId(ref reader);
        SenderKey = ReadId(ref reader);
        TargetType = ReadId(ref reader);
        TargetKey = ReadId(ref reader);
        _ = ReadBytes(ref reader); // The sending silo. The gateway replaces it.
        _targetSilo = ReadBytes(ref reader);
        _ = Has(HasTimeToLive) ? reader.ReadInt32() : 0;
        InterfaceType = Has(HasInterfaceType) ? ReadId(ref reader) : default;
        _ = Has(HasInterfaceVersion) ? reader.ReadVarUInt32() : 0;
        Rest = bytes[(int)reader.Position..];
    }

    public uint Flags { get; }

    /// <summary>The number of the call. Its response has the same.</summary>
    public long Id { get; }

    public ReadOnlySpan<byte> SenderType { get; }

    public ReadOnlySpan<byte> SenderKey { get; }

    public ReadOnlySpan<byte> TargetType { get; }

    public ReadOnlySpan<byte> TargetKey { get; }

    public ReadOnlySpan<byte> InterfaceType { get; }

    /// <summary>The locations of grains, and then the request context. Both are optional.</summary>
    public ReadOnlySpan<byte> Rest { get; }

    /// <summary>True for a call whose caller waits for a response.</summary>
    public bool IsRequest => (Flags & DirectionMask) == Request;

    public bool IsResponse => (Flags & DirectionMask) == Response;

    public GrainId Sender => ToId(SenderType, SenderKey);

    public GrainId Target => ToId(TargetType, TargetKey);

    public bool Has(uint flag) => (Flags & flag) != 0;

    /// <summary>Returns the silo that the message names for its target; null for none.</summary>
    public SiloAddress? ReadTargetSilo()
    {
        if (_targetSilo.IsEmpty)
        {
            return null;
        }

        var reader = Reader.Create(_targetSilo, null!);
        _ = reader.ReadInt32(); // The hash of the address.
        var address = ReadBytes(ref reader);
        return SiloAddress.New(new IPAddress(address), (int)reader.ReadVarUInt32(), reader.ReadInt32());
    }

    /// <summary>Creates a whole message with the same number, and without the optional fields of the header.</summary>
    public byte[] ToMessage(uint flags, GrainId sender, GrainId target, SiloAddress? silo, ReadOnlySequence<byte> body)
    {
        var header = new ArrayBufferWriter<byte>();
        var writer = Writer.Create(header, null!);
        writer.WriteUInt32(flags & ~OptionalFields);
        writer.WriteInt64(Id);
        foreach (var part in (ReadOnlySpan<IdSpan>)[sender.Type.Value, sender.Key, target.Type.Value, target.Key])
        {
            IdSpanCodec.WriteRaw(ref writer, part);
        }

        writer.WriteVarUInt32(0); // No sending silo.
        var address = silo is null ? [] : Encode(silo);
        writer.WriteVarUInt32((uint)address.Length);
        writer.Write(address);
        writer.Commit();

        var message = new byte[LengthsBytes + header.WrittenCount + body.Length];
        BinaryPrimitives.WriteInt32LittleEndian(message, header.WrittenCount);
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(sizeof(int)), (int)body.Length);
        header.WrittenSpan.CopyTo(message.AsSpan(LengthsBytes));
        body.CopyTo(message.AsSpan(LengthsBytes + header.WrittenCount));
        return message;
    }

    /// <summary>Reads the lengths at the beginning of a message. They may be invalid.</summary>
    public static (int Header, int Body) ReadLengths(ReadOnlySequence<byte> message)
    {
        Span<byte> lengths = stackalloc byte[LengthsBytes];
        message.Slice(0, LengthsBytes).CopyTo(lengths);
        return (
            BinaryPrimitives.ReadInt32LittleEndian(lengths),
            BinaryPrimitives.ReadInt32LittleEndian(lengths[sizeof(int)..]));
    }

    private static ReadOnlySpan<byte> Encode(SiloAddress silo)
    {
        var bytes = new ArrayBufferWriter<byte>();
        var writer = Writer.Create(bytes, null!);
        var address = silo.Endpoint.Address.GetAddressBytes();
        writer.WriteInt32(silo.GetConsistentHashCode());
        writer.WriteVarUInt32((uint)address.Length);
        writer.Write(address);
        writer.WriteVarUInt32((uint)silo.Endpoint.Port);
        writer.WriteInt32(silo.Generation);
        writer.Commit();
        return bytes.WrittenSpan;
    }

    private static GrainId ToId(ReadOnlySpan<byte> type, ReadOnlySpan<byte> key) =>
        new(new GrainType(type.ToArray()), new IdSpan(key.ToArray()));

    /// <summary>Reads a part of an id. Orleans trusts the hash in the message, so it is verified here.</summary>
    private static ReadOnlySpan<byte> ReadId(scoped ref Reader<SpanReaderInput> reader)
    {
        var length = reader.ReadVarUInt32();
        if (length == 0)
        {
            return default;
        }

        var hash = reader.ReadInt32();
        return length <= int.MaxValue
            && reader.TryReadBytes((int)length, out var id)
            && StableHash.ComputeHash(id) == (uint)hash
            ? id
            : throw new FormatException("The header of a message has an id that is truncated or has a wrong hash.");
    }

    private static ReadOnlySpan<byte> ReadBytes(scoped ref Reader<SpanReaderInput> reader)
    {
        var length = reader.ReadVarUInt32();
        return length <= int.MaxValue && reader.TryReadBytes((int)length, out var bytes)
            ? bytes
            : throw new FormatException("The header of a message contains a truncated address.");
    }
}
