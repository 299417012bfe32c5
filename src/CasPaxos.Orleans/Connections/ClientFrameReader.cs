using System.Buffers;
using System.IO.Pipelines;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Passes a client's data to the gateway, and leaves out or replaces the messages that do not pass the check. It copies
/// no other messages.
/// </summary>
/// <param name="input">The data that the client sends.</param>
/// <param name="preambleBytes">The number of bytes before the first message. They have been checked already.</param>
/// <param name="check">Checks the messages.</param>
/// <param name="limits">Orleans' limits for the size of a message.</param>
/// <param name="refused">Reports why a message was refused.</param>
internal sealed class ClientFrameReader(
    PipeReader input, long preambleBytes, ClientFrameCheck check, MessagingOptions limits, Action<string> refused)
    : PipeReader
{
    private ReadOnlySequence<byte> _given; // The result of the last read. AdvanceTo says how much of it was used.
    private ReadOnlySequence<byte> _replacement; // Given before anything else, unless it is empty.
    private long _examined = preambleBytes; // The number of unread bytes that have been checked.

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        while (_replacement.IsEmpty)
        {
            if (TryGive(await input.ReadAsync(cancellationToken), out var given))
            {
                return given;
            }
        }

        return new ReadResult(_replacement, isCanceled: false, isCompleted: false);
    }

    public override bool TryRead(out ReadResult result)
    {
        while (_replacement.IsEmpty && input.TryRead(out var read))
        {
            if (TryGive(read, out result))
            {
                return true;
            }
        }

        result = new ReadResult(_replacement, isCanceled: false, isCompleted: false);
        return !_replacement.IsEmpty;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!_replacement.IsEmpty)
        {
            var rest = _replacement.Slice(consumed);
            _replacement = rest.IsEmpty ? default : rest;
            return;
        }

        _examined -= _given.Slice(0, consumed).Length;
        _given = default;
        input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    /// <summary>
    /// Returns the complete messages before the first one that does not pass. If this message comes first, skips it and
    /// returns nothing. Orleans never sees a part of a message: it would then wait for as many bytes as this message
    /// has, even after the message was left out.
    /// </summary>
    private bool TryGive(ReadResult read, out ReadResult given)
    {
        var bytes = read.Buffer;
        var rest = bytes.Slice(_examined);
        var isLast = read.IsCompleted;
        given = default;
        while (!read.IsCanceled && TryTake(ref rest, out var header, out var body))
        {
            var verdict = check.Judge(header, body);
            if (verdict.Passes)
            {
                _examined += MessageHeader.LengthsBytes + header.Length + body.Length;
                continue;
            }

            if (_examined > 0)
            {
                isLast = false; // The next read begins with this message.
                break;
            }

            if (verdict.Problem is { } problem)
            {
                refused(problem);
            }

            _replacement = new ReadOnlySequence<byte>(verdict.Replacement ?? []);
            input.AdvanceTo(rest.Start);
            return false;
        }

        if (_examined == 0 && !isLast && !read.IsCanceled)
        {
            input.AdvanceTo(bytes.Start, bytes.End);
            return false;
        }

        _given = bytes.Slice(0, _examined);
        given = new ReadResult(_given, read.IsCanceled, isLast);
        return true;
    }

    /// <summary>Takes the first message, if all of it has arrived.</summary>
    /// <exception cref="FormatException">Its lengths are invalid, or above Orleans' limits.</exception>
    private bool TryTake(
        ref ReadOnlySequence<byte> bytes, out ReadOnlySequence<byte> header, out ReadOnlySequence<byte> body)
    {
        header = body = default;
        if (bytes.Length < MessageHeader.LengthsBytes)
        {
            return false;
        }

        var (headerBytes, bodyBytes) = MessageHeader.ReadLengths(bytes);
        if (headerBytes <= 0 || headerBytes > limits.MaxMessageHeaderSize
            || bodyBytes < 0 || bodyBytes > limits.MaxMessageBodySize)
        {
            throw new FormatException(
                $"A message has a header of {headerBytes} bytes and a body of {bodyBytes} bytes. The silo's " +
                $"{nameof(limits.MaxMessageHeaderSize)} is {limits.MaxMessageHeaderSize}, and its " +
                $"{nameof(limits.MaxMessageBodySize)} is {limits.MaxMessageBodySize}.");
        }

        if (bytes.Length < MessageHeader.LengthsBytes + (long)headerBytes + bodyBytes)
        {
            return false;
        }

        header = bytes.Slice(MessageHeader.LengthsBytes, headerBytes);
        body = bytes.Slice(header.End, bodyBytes);
        bytes = bytes.Slice(body.End);
        return true;
    }
}
