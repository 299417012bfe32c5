using System.Buffers;

namespace CasPaxos.Orleans.Failover;

/// <summary>What a connection to a silo's port is for. The numbers are sent between silos.</summary>
internal enum GreetingKind : byte
{
    /// <summary>Asks whether a certain silo runs here.</summary>
    Probe = 1,

    /// <summary>Heartbeats follow. The system closes the connection in order when the process ends.</summary>
    Heartbeats = 2,

    /// <summary>Heartbeats follow. The system resets the connection when the process ends, as Windows does.</summary>
    AbruptHeartbeats = 3,
}

/// <summary>The first bytes of a connection to a silo's port that is not for Orleans.</summary>
/// <param name="Kind">What it is for.</param>
/// <param name="Token">
/// Names the sender of a heartbeat connection, or the generation of the silo that a probe is for.
/// </param>
internal readonly record struct Greeting(GreetingKind Kind, Guid Token)
{
    public const int Bytes = 21;

    /// <summary>Neither Orleans, nor TLS, nor the handshake of silos begins so.</summary>
    public static ReadOnlySpan<byte> Mark => "CPL1"u8;

    /// <summary>The answer to a probe. No other server at a reused address gives it, not even by an echo.</summary>
    public static ReadOnlySpan<byte> Answer => "CPL1here"u8;

    public static Greeting ProbeFor(SiloAddress silo) =>
        new(GreetingKind.Probe, new Guid(silo.Generation, 0, 0, new byte[8]));

    public static bool Begins(ReadOnlySequence<byte> bytes) => new SequenceReader<byte>(bytes).IsNext(Mark);

    /// <summary>Returns null if the bytes do not begin with a whole greeting.</summary>
    public static Greeting? Read(ReadOnlySequence<byte> bytes) =>
        bytes.Length >= Bytes && Begins(bytes) && bytes.Slice(Mark.Length, Bytes - Mark.Length).ToArray() is var rest
            && Enum.IsDefined((GreetingKind)rest[0])
            ? new((GreetingKind)rest[0], new Guid(rest.AsSpan(1)))
            : null;

    public byte[] Encode() => [.. Mark, (byte)Kind, .. Token.ToByteArray()];
}
