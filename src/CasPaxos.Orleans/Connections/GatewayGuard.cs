using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using CasPaxos.Orleans.Access;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Orleans.Runtime.Messaging;
using Orleans.Serialization;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Restricts the clients of a gateway to what clients may do (rule 25). Orleans accepts any id from a client, and sends
/// the messages for this id to the client that used it last. It also accepts any sender that a message names. So this
/// guard closes connections of clients whose id cannot be a client's. It refuses messages that name another sender or
/// are only for silos, and the caller gets the reason. Afterwards, the sender of a call can be trusted.
/// </summary>
internal sealed partial class GatewayGuard(
    Serializer serializer,
    IClusterMembershipService membership,
    ILocalSiloDetails silo,
    ClientConnections clients,
    IOptions<ConnectionGuardOptions> options,
    IOptions<SiloMessagingOptions> messaging,
    ILogger<GatewayGuard> logger)
{
    private const int LengthBytes = sizeof(int);
    private const int PreambleBytesMax = 1024; // Orleans has the same limit.
    private const int ClientKeyLength = 32;
    private const int RefusalsLoggedEach = 16;

    private static readonly SearchValues<byte> Digits = SearchValues.Create("0123456789abcdef"u8);

    // Orleans reads exceptions and type names recursively, before any filter sees the call. A deeply nested one could
    // crash the process.
    private readonly ClientValueCheck _values = new(options.Value.OnlyRegisters ? [ClientValueCheck.Calls] : []);

    private int _connections; // Including those that have not identified themselves yet.

    /// <summary>Accepts a connection or closes it.</summary>
    public async Task ReceiveAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        try
        {
            var most = options.Value.GatewayConnectionsMax;
            if (Interlocked.Increment(ref _connections) > most)
            {
                Refuse(connection, $"{most} clients are connected, which is the limit");
            }
            else
            {
                await ExamineAsync(connection, next);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }

    private async Task ExamineAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var remote = connection.RemoteEndPoint?.ToString();
        IDisposable known;
        try
        {
            // A closed connection ends the read by itself, and only the read shows whether it has sent anything.
            using var patience = RunningTime.Limit(options.Value.Patience);
            var (client, preambleBytes) = await IdentifyAsync(connection.Transport.Input, patience.Token);
            known = clients.Add(
                client,
                (connection.RemoteEndPoint as IPEndPoint)?.Address,
                connection.Features.Get<ITlsConnectionFeature>()?.RemoteCertificate);
            var check = new ClientFrameCheck(client, IsSilo, _values, serializer);
            var refusals = 0L;
            var reader = new ClientFrameReader(
                connection.Transport.Input,
                preambleBytes,
                check,
                messaging.Value,
                problem => Report(client, remote, problem, ++refusals));
            connection.Transport = new GuardedTransport(reader, connection.Transport.Output);
        }
        catch (EndOfStreamException)
        {
            return; // Clients and commands connect without a word, to see whether the gateway listens.
        }
        catch (Exception failure)
            when (failure is OperationCanceledException or IOException or UnauthenticatedPeerException)
        {
            Refuse(
                connection,
                failure is UnauthenticatedPeerException ? failure.Message : "it did not identify itself");
            return;
        }

        using (known)
        {
            await next(connection);
        }
    }

    /// <summary>Logs the first refusals of a connection, and then ever fewer: a client could fill the log.</summary>
    private void Report(GrainId client, string? remote, string problem, long refusals)
    {
        if (refusals <= RefusalsLoggedEach || long.IsPow2(refusals))
        {
            LogMessageRefused(client, remote, problem, refusals);
        }
    }

    private void Refuse(ConnectionContext connection, string problem)
    {
        LogRefused(connection.RemoteEndPoint?.ToString(), problem);
        connection.Abort(new ConnectionAbortedException($"The connection is refused: {problem}."));
    }

    /// <summary>
    /// True if an id has the format of Orleans' client ids: 128 random bits as 32 hexadecimal digits.
    /// </summary>
    internal static bool IsOfClient(GrainId id)
    {
        var key = id.Key.AsSpan();
        return id.Type.IsClient()
            && key.Length == ClientKeyLength
            && !key.ContainsAnyExcept(Digits);
    }

    /// <summary>
    /// True for a silo of the cluster, and for this silo's gateway, which a client may know by a loopback address.
    /// False for other ports and for earlier generations of a silo: this silo would open a connection to each.
    /// </summary>
    private bool IsSilo(SiloAddress address) =>
        membership.CurrentSnapshot.Members.ContainsKey(address)
        || (silo.GatewayAddress?.Endpoint is { } gateway
            && address.Endpoint.Port == gateway.Port
            && (address.Endpoint.Address.Equals(gateway.Address)
                || (IPAddress.IsLoopback(address.Endpoint.Address)
                    && address.Generation == silo.GatewayAddress.Generation)));

    /// <summary>Reads the preamble of a connection without consuming it.</summary>
    /// <returns>The client's id, and the number of bytes before the first message.</returns>
    /// <exception cref="UnauthenticatedPeerException">The other end is no client.</exception>
    private async Task<(GrainId Client, long Bytes)> IdentifyAsync(
        PipeReader input, CancellationToken cancellationToken)
    {
        while (true)
        {
            var read = await input.ReadAsync(cancellationToken);
            var bytes = read.Buffer;
            if (TryTake(bytes, out var preamble))
            {
                var client = Identify(preamble);
                input.AdvanceTo(bytes.Start);
                return (client, LengthBytes + preamble.Length);
            }

            input.AdvanceTo(bytes.Start, bytes.End);
            if (read.IsCompleted || read.IsCanceled)
            {
                throw bytes.IsEmpty
                    ? new EndOfStreamException()
                    : new UnauthenticatedPeerException("it ended before the client identified itself");
            }
        }
    }

    private static bool TryTake(ReadOnlySequence<byte> bytes, out ReadOnlySequence<byte> preamble)
    {
        preamble = default;
        if (bytes.Length < LengthBytes)
        {
            return false;
        }

        Span<byte> prefix = stackalloc byte[LengthBytes];
        bytes.Slice(0, LengthBytes).CopyTo(prefix);
        var length = BinaryPrimitives.ReadInt32LittleEndian(prefix);
        if (length is < 0 or > PreambleBytesMax)
        {
            throw new UnauthenticatedPeerException(
                $"its preamble has {length} bytes, and the limit is {PreambleBytesMax}");
        }

        if (bytes.Length < LengthBytes + length)
        {
            return false;
        }

        preamble = bytes.Slice(LengthBytes, length);
        return true;
    }

    private GrainId Identify(ReadOnlySequence<byte> preamble)
    {
        GatewayPreamble said;
        try
        {
            said = serializer.Deserialize<GatewayPreamble>(preamble)!;
        }
#pragma warning disable CA1031 // Invalid bytes can cause any exception in the decoder.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            throw new UnauthenticatedPeerException(
                $"its preamble cannot be read ({failure.GetType().Name})");
        }

        return said.NetworkProtocolVersion != NetworkProtocolVersion.Version1
                ? throw new UnauthenticatedPeerException(
                    $"it uses version {(int)said.NetworkProtocolVersion} of Orleans' network protocol, not 1")
            : IsOfClient(said.NodeIdentity) ? said.NodeIdentity
            : throw new UnauthenticatedPeerException(
                $"its id '{AuditLog.Printable(said.NodeIdentity.ToString())}' is not the id of a client");
    }

    [LoggerMessage(6005, LogLevel.Warning, "A connection from {Remote} to the gateway is refused: {Problem}.")]
    private partial void LogRefused(string? remote, string problem);

    [LoggerMessage(6011, LogLevel.Warning,
        "A message of client {Client} from {Remote} is refused: {Problem}. This is refusal {Count} of its connection.")]
    private partial void LogMessageRefused(GrainId client, string? remote, string problem, long count);

    private sealed record GuardedTransport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

/// <summary>
/// The preamble of an Orleans connection. Orleans' own type is internal. This one has the same fields, so that both
/// read the same values from the same bytes.
/// </summary>
[GenerateSerializer, Immutable, Alias("caspaxos.GatewayPreamble")]
internal sealed class GatewayPreamble
{
    [Id(0)]
    public NetworkProtocolVersion NetworkProtocolVersion { get; init; }

    [Id(1)]
    public GrainId NodeIdentity { get; init; }

    [Id(2)]
    public SiloAddress? SiloAddress { get; init; }

    [Id(3)]
    public string ClusterId { get; init; } = null!;
}
