using System.Buffers;
using CasPaxos.Grpc.Wire;
using Google.Protobuf;
using Grpc.Core;

namespace CasPaxos.Grpc.Sessions;

/// <summary>
/// The frames of one session after Hello and Welcome. It seals the outgoing frames, and verifies the incoming ones.
/// Both the client and the server use it.
/// </summary>
/// <param name="input">The frames from the other side. Only one reader at a time is allowed.</param>
/// <param name="output">The frames to the other side.</param>
/// <param name="ours">The seals of this side; null if TLS authenticates both sides.</param>
/// <param name="theirs">The seals of the other side; null if TLS authenticates both sides.</param>
internal sealed class Conversation(
    IAsyncStreamReader<Frame> input, IAsyncStreamWriter<Frame> output, FrameSeals? ours, FrameSeals? theirs)
{
    /// <summary>The pool would keep longer buffers for minutes, although they are rarely needed.</summary>
    private const int PooledBytesMax = 1024 * 1024;

    /// <summary>
    /// The lock for writing. Acquire it before <see cref="WriteAsync"/>, which releases it. If the other side hangs,
    /// writes block after some time. A caller that still waits for the lock then knows that its request was not sent.
    /// </summary>
    public SemaphoreSlim Turn { get; } = new(1);

    /// <summary>True if the other side reads <see cref="PackedRows"/>.</summary>
    public bool TakesPackedRows { get; init; }

    /// <summary>Writes a frame; null for an empty one. The caller must hold <see cref="Turn"/>.</summary>
    public async Task WriteAsync(IMessage? message)
    {
        try
        {
            var frame = new Frame();
            var length = message?.CalculateSize() ?? 0;
            var buffer = length > PooledBytesMax ? new byte[length] : ArrayPool<byte>.Shared.Rent(length);
            message?.WriteTo(buffer.AsSpan(0, length));
            frame.Body = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, length));
            ours?.Seal(frame);
            await output.WriteAsync(frame);
            if (length <= PooledBytesMax)
            {
                ArrayPool<byte>.Shared.Return(buffer); // Not after a failure, when the transport may still read it.
            }
        }
        finally
        {
            Turn.Release();
        }
    }

    /// <summary>Reads the body of the next frame.</summary>
    /// <returns>Null if the other side has ended the session.</returns>
    /// <exception cref="UnauthenticatedPeerException">The frame is forged, repeated or out of order.</exception>
    public async Task<ByteString?> ReadAsync(CancellationToken cancellationToken)
    {
        if (!await input.MoveNext(cancellationToken))
        {
            return null;
        }

        var frame = input.Current;
        return theirs?.Verify(frame) ?? frame.Seals.Count == 0
            ? frame.Body
            : throw new UnauthenticatedPeerException(theirs is null
                ? "it seals its frames, but this side has no secret of the cluster"
                : "it does not know the cluster's secret, or a frame was changed, repeated or lost on the network");
    }
}

/// <summary>The other side could not be authenticated.</summary>
/// <param name="message">The reason, without secrets. It follows the text "The session is refused: ".</param>
internal sealed class UnauthenticatedPeerException(string message) : Exception(message);
