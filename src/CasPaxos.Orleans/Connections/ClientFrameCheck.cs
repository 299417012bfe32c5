using System.Buffers;
using System.Text;
using CasPaxos.Orleans.Access;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Invocation;

namespace CasPaxos.Orleans.Connections;

/// <summary>What becomes of a client's message. With neither a problem nor a replacement, it is delivered.</summary>
/// <param name="Problem">Why it is refused; null if it is not.</param>
/// <param name="Replacement">
/// The message that Orleans gets instead: the error for the caller, or the same response with another header. Null for
/// a refused message that nobody waits for.
/// </param>
internal readonly record struct Verdict(string? Problem, byte[]? Replacement)
{
    public bool Passes => Problem is null && Replacement is null;
}

/// <summary>
/// Checks the sender and the target in the headers of one client's messages (rule 25). Orleans trusts the sender that a
/// message names, and forwards a message for a silo's internal services to any silo that it names. Orleans also trusts
/// that a message is well-formed. A malformed one can end the process: an exception in the message handling is not
/// caught, and nested values are read by recursion.
/// </summary>
/// <param name="client">The id that the client sent when it connected.</param>
/// <param name="isSilo">True for the address of a silo of the cluster, or of its gateway.</param>
/// <param name="values">Checks the values in the messages.</param>
/// <param name="serializer">Writes the errors for callers.</param>
internal sealed class ClientFrameCheck(
    GrainId client, Func<SiloAddress, bool> isSilo, ClientValueCheck values, Serializer serializer)
{
    private const int TextBytesMax = 200;

    /// <summary>Decides about a message.</summary>
    /// <param name="header">The complete header of the message.</param>
    /// <param name="body">The complete body of the message; may be empty.</param>
    /// <exception cref="FormatException">The message is malformed.</exception>
    public Verdict Judge(ReadOnlySequence<byte> header, ReadOnlySequence<byte> body)
    {
        try
        {
            var read = new MessageHeader(header.IsSingleSegment ? header.FirstSpan : header.ToArray());
            return read.IsResponse ? JudgeResponse(read, body) : JudgeCall(read, body);
        }
        catch (Exception failure) when (failure is not FormatException)
        {
            throw new FormatException($"A message is malformed: {failure.Message}", failure);
        }
    }

    private Verdict JudgeCall(in MessageHeader header, ReadOnlySequence<byte> body)
    {
        var problem = FindInNames(header) ?? FindInCall(header) ?? FindInContext(header) ?? FindInBody(body);

        // The error seems to come from the client itself. Orleans sends it back like any response to this client.
        return problem is not null && header.IsRequest
            ? new(problem, header.ToMessage(MessageHeader.ErrorResponse, client, client, null, Error("call", problem)))
            : new(problem, null);
    }

    private Verdict JudgeResponse(in MessageHeader header, ReadOnlySequence<byte> body)
    {
        // No error is sent for these problems: it would itself be an answer that this client may not give.
        if (FindInNames(header) is { } forged)
        {
            return new(forged, null);
        }

        if (!ClientTargets.MayAnswer(header.TargetType, header.TargetKey))
        {
            return new($"its target '{Text(header.TargetType, header.TargetKey)}' has not called the client", null);
        }

        var silo = ClientTargets.IsService(header.TargetType) ? ClientTargets.SiloOf(header.TargetKey) : null;
        if (silo is not null && FindInSilo(silo) is { } unknown)
        {
            return new(unknown, null);
        }

        // The response to a forwarded call repeats the locations of grains that the silos have added to the call. Silos
        // would believe them, so they are left out, with the request context that follows them and that nobody reads.
        // And a client that sends a response again after a failed connection names a gateway instead of the silo.
        var isRewritten = header.Has(MessageHeader.HasCacheInvalidation)
            || (silo is not null && !silo.Equals(header.ReadTargetSilo()))
            || FindInContext(header) is not null;
        if (FindInBody(body) is { } problem)
        {
            return new(problem, header.ToMessage(
                MessageHeader.ErrorResponse, header.Sender, header.Target, silo, Error("client's answer", problem)));
        }

        return new(null, isRewritten ? header.ToMessage(header.Flags, header.Sender, header.Target, silo, body) : null);
    }

    private string? FindInNames(in MessageHeader header)
    {
        var own = client.Key.AsSpan();
        var key = header.SenderKey;
        var isOwn = header.SenderType.SequenceEqual(client.Type.AsSpan())
            && key.StartsWith(own)
            && (key.Length == own.Length || key[own.Length] == ClientTargets.Separator);
        return !isOwn ? $"it names another sender, '{Text(header.SenderType, key)}'"
            : ClientValueCheck.FindInTypeName(header.TargetType)
                ?? ClientValueCheck.FindInTypeName(header.InterfaceType);
    }

    private string? FindInCall(in MessageHeader header) =>
        header.Has(MessageHeader.HasCacheInvalidation) ? "it contains locations of grains, which only silos may send"
        : !ClientTargets.MayCall(header.TargetType, header.TargetKey)
            ? $"its target '{Text(header.TargetType, header.TargetKey)}' is only for silos"
        : !ClientTargets.IsService(header.TargetType) ? null
        : header.ReadTargetSilo() is { } silo ? FindInSilo(silo)
        : $"it does not name the silo of its target '{Text(header.TargetType, header.TargetKey)}'";

    private string? FindInSilo(SiloAddress silo) =>
        isSilo(silo) ? null : $"its target silo {silo.Endpoint} is not in the cluster";

    /// <summary>Checks the request context of a header that has no locations of grains.</summary>
    private string? FindInContext(in MessageHeader header)
    {
        var reader = Reader.Create(header.Rest, null!);
        for (var left = header.Has(MessageHeader.HasRequestContext) ? reader.ReadVarUInt32() : 0; left > 0; left--)
        {
            reader.Skip(Math.Max(reader.ReadVarUInt32(), 1) - 1); // The key. Its length is encoded plus one.
            if (values.Skip(ref reader) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }

    private string? FindInBody(ReadOnlySequence<byte> body)
    {
        var reader = Reader.Create(body, null!);
        return body.IsEmpty ? null : values.Skip(ref reader);
    }

    private ReadOnlySequence<byte> Error(string what, string problem) => new(serializer.SerializeToArray<object>(
        Response.FromException(new UnauthorizedAccessException($"The gateway has refused the {what}: {problem}."))));

    private static string Text(ReadOnlySpan<byte> type, ReadOnlySpan<byte> key) => $"{Text(type)}/{Text(key)}";

    /// <summary>Shows the beginning of a name that a client has chosen.</summary>
    internal static string Text(ReadOnlySpan<byte> name) =>
        AuditLog.Printable(Encoding.UTF8.GetString(name[..Math.Min(name.Length, TextBytesMax)]));
}
