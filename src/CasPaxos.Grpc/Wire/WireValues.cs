using System.Buffers.Binary;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using Google.Protobuf;

namespace CasPaxos.Grpc.Wire;

/// <summary>
/// A message violates the protocol. The session ends, and its status has the reason.
/// </summary>
/// <param name="message">The reason, with the value and the limit.</param>
internal sealed class MalformedException(string message) : Exception(message);

/// <summary>
/// Converts ids, ballots, keys and values to messages and back. Checks all received values (rule 25).
/// </summary>
internal static class WireValues
{
    private const int IdBytes = 16;

    public static ByteString ToWire(this Guid id) =>
        UnsafeByteOperations.UnsafeWrap(id.ToByteArray(bigEndian: true));

    public static Guid ToGuid(this ByteString id, string name) => id.Length == IdBytes
        ? new Guid(id.Span, bigEndian: true)
        : throw new MalformedException($"{name} has {id.Length} bytes, but must have {IdBytes}.");

    /// <summary>Returns null for zero, because a missing message takes no space.</summary>
    public static Ballot? ToWire(this CasPaxos.Ballot ballot)
    {
        if (ballot.IsZero)
        {
            return null;
        }

        Span<byte> proposer = stackalloc byte[IdBytes];
        ballot.Proposer.Value.TryWriteBytes(proposer, bigEndian: true, out _);
        return new Ballot
        {
            Counter = ballot.Counter,
            ProposerHigh = BinaryPrimitives.ReadUInt64BigEndian(proposer),
            ProposerLow = BinaryPrimitives.ReadUInt64BigEndian(proposer[sizeof(ulong)..]),
        };
    }

    public static CasPaxos.Ballot ToBallot(this Ballot? ballot)
    {
        if (ballot is null)
        {
            return CasPaxos.Ballot.Zero;
        }

        Span<byte> proposer = stackalloc byte[IdBytes];
        BinaryPrimitives.WriteUInt64BigEndian(proposer, ballot.ProposerHigh);
        BinaryPrimitives.WriteUInt64BigEndian(proposer[sizeof(ulong)..], ballot.ProposerLow);
        return ToBallot(ballot.Counter, proposer);
    }

    public static CasPaxos.Ballot ToBallot(long counter, ReadOnlySpan<byte> proposer) => counter >= 0
        ? new CasPaxos.Ballot(counter, new ProposerId(new Guid(proposer, bigEndian: true)))
        : throw new MalformedException($"A ballot has the counter {counter}, but it must not be negative.");

    public static ByteString ToWire(this RegisterKey key) => UnsafeByteOperations.UnsafeWrap(key.ToUtf8());

    public static RegisterKey ToKey(this ByteString key) => ToKey(key.Span);

    public static RegisterKey ToKey(ReadOnlySpan<byte> key) => RegisterKey.TryFromUtf8(key, out var found)
        ? found
        : throw new MalformedException(
            $"A key of {key.Length} bytes is invalid. Keys have 1 to {RegisterKey.BytesMax} bytes of valid UTF-8.");

    /// <summary>Uses the bytes without a copy, because the bytes of a record never change (rule 23).</summary>
    public static ByteString ToWire(this ReadOnlyMemory<byte> value) =>
        value.IsEmpty ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(value);

    /// <summary>Throws if a count is outside its limits.</summary>
    public static void CheckCount(int count, int least, int most, string what)
    {
        if (count < least || count > most)
        {
            throw new MalformedException($"There are {count} {what}; {least} to {most} are allowed.");
        }
    }

    public static Lane LaneOf(AcceptorRequest request) => request switch
    {
        AcceptorRequest.Read => Lane.Read,
        AcceptorRequest.Erase => Lane.Erase,
        _ => Lane.Write,
    };
}
