using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Registers;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Starts each connection between two silos with a handshake: both prove that they know a secret of the cluster (rule
/// 25). Orleans itself trusts everybody who reaches a silo's port.
/// </summary>
/// <remarks>
/// The connecting silo sends a nonce and receives one. It then sends a proof for each of its secrets, and receives the
/// other silo's proofs. A proof is an HMAC-SHA256 with the secret as its key, over the role, both nonces and the
/// address that was connected to. So no proof can be used a second time, in the other direction, or at another silo.
/// The connecting silo sends its proofs first. Otherwise anybody who reaches a port would receive proofs, and could
/// test guesses of the secret against them. The data after the handshake is neither encrypted nor signed. If others can
/// change the traffic, use TLS as well.
/// </remarks>
internal sealed partial class SiloHandshake(
    IOptions<ConnectionGuardOptions> options, ILocalSiloDetails silo, ILogger<SiloHandshake> logger)
{
    private const int NonceBytes = 32;
    private const int ProofBytes = HMACSHA256.HashSizeInBytes;

    /// <summary>
    /// Orleans would read this as a length that is too large, so a silo without secrets closes the connection.
    /// </summary>
    private static readonly byte[] Greeting = "CPX1"u8.ToArray();

    private readonly byte[][] _secrets =
        [.. SecretForms.ToProve(options.Value.ClusterSecrets).Select(Encoding.UTF8.GetBytes)];

    private readonly byte[][] _accepted =
        [.. SecretForms.ToAccept(options.Value.ClusterSecrets).Select(Encoding.UTF8.GetBytes)];

    /// <summary>Runs on the connecting silo.</summary>
    public Task ConnectAsync(ConnectionContext connection, ConnectionDelegate next) => RunAsync(
        connection,
        next,
        async (transport, deadline) =>
        {
            var nonces = new byte[2 * NonceBytes];
            RandomNumberGenerator.Fill(nonces.AsSpan(0, NonceBytes));
            await transport.Output.WriteAsync((byte[])[.. Greeting, .. nonces.AsSpan(0, NonceBytes)], deadline);
            (await ReadNonceAsync(transport.Input, deadline)).CopyTo(nonces, NonceBytes);
            var address = Normalize(connection.RemoteEndPoint);
            await transport.Output.WriteAsync(Prove(_secrets, "connects", nonces, address), deadline);
            await CheckAsync(transport.Input, Prove(_accepted, "listens", nonces, address), deadline);
        });

    /// <summary>Runs on the listening silo.</summary>
    public Task AcceptAsync(ConnectionContext connection, ConnectionDelegate next) => RunAsync(
        connection,
        next,
        async (transport, deadline) =>
        {
            var nonces = new byte[2 * NonceBytes];
            (await ReadNonceAsync(transport.Input, deadline)).CopyTo(nonces, 0);
            RandomNumberGenerator.Fill(nonces.AsSpan(NonceBytes));
            await transport.Output.WriteAsync((byte[])[.. Greeting, .. nonces.AsSpan(NonceBytes)], deadline);
            var address = Normalize(silo.SiloAddress.Endpoint);
            await CheckAsync(transport.Input, Prove(_accepted, "connects", nonces, address), deadline);
            await transport.Output.WriteAsync(Prove(_secrets, "listens", nonces, address), deadline);
        });

    private async Task RunAsync(
        ConnectionContext connection, ConnectionDelegate next, Func<IDuplexPipe, CancellationToken, Task> shakeHands)
    {
        if (_secrets.Length > 0)
        {
            try
            {
                using var deadline = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
                deadline.CancelAfter(options.Value.Patience);
                await shakeHands(connection.Transport, deadline.Token);
            }
            catch (Exception failure)
                when (failure is OperationCanceledException or IOException or UnauthenticatedPeerException)
            {
                var problem = failure is UnauthenticatedPeerException ? failure.Message : "it did not answer in time";
                LogRefused(connection.RemoteEndPoint?.ToString(), problem);
                throw new ConnectionAbortedException($"The connection between silos is refused: {problem}.", failure);
            }
        }

        await next(connection);
    }

    /// <summary>
    /// Returns a count and a proof for each secret. While secrets are being replaced, two silos have at least one in
    /// common.
    /// </summary>
    private static byte[] Prove(byte[][] secrets, string role, byte[] nonces, string address)
    {
        byte[] said = [.. Encoding.UTF8.GetBytes(role), 0, .. nonces, .. Encoding.UTF8.GetBytes(address)];
        return [(byte)secrets.Length, .. secrets.SelectMany(secret => HMACSHA256.HashData(secret, said))];
    }

    /// <summary>Reads the proofs of the other silo. At least one must be among the expected ones.</summary>
    private static async Task CheckAsync(PipeReader input, byte[] expected, CancellationToken deadline)
    {
        var count = (await ReadAsync(input, 1, deadline))[0];
        if (count is 0 or > ConnectionGuardOptions.SecretsMax)
        {
            throw new UnauthenticatedPeerException(
                $"it sent {count} proofs of the cluster's secret, not 1 to {ConnectionGuardOptions.SecretsMax}");
        }

        var proofs = await ReadAsync(input, count * ProofBytes, deadline);
        var known = false;
        for (var theirs = 0; theirs < proofs.Length; theirs += ProofBytes)
        {
            for (var ours = 1; ours < expected.Length; ours += ProofBytes)
            {
                known |= CryptographicOperations.FixedTimeEquals(
                    proofs.AsSpan(theirs, ProofBytes), expected.AsSpan(ours, ProofBytes));
            }
        }

        if (!known)
        {
            throw new UnauthenticatedPeerException("it does not know the cluster's secret");
        }
    }

    private static async Task<byte[]> ReadNonceAsync(PipeReader input, CancellationToken deadline)
    {
        var greeting = await ReadAsync(input, Greeting.Length, deadline);
        return greeting.AsSpan().SequenceEqual(Greeting)
            ? await ReadAsync(input, NonceBytes, deadline)
            : throw new UnauthenticatedPeerException(
                "it does not begin with the handshake, so it has no secret of the cluster");
    }

    private static async Task<byte[]> ReadAsync(PipeReader input, int count, CancellationToken deadline)
    {
        var read = await input.ReadAtLeastAsync(count, deadline);
        if (read.Buffer.Length < count)
        {
            throw new UnauthenticatedPeerException("it closed the connection. It may not have the cluster's secret");
        }

        var bytes = new byte[count];
        var taken = read.Buffer.Slice(0, count);
        taken.CopyTo(bytes);
        input.AdvanceTo(taken.End);
        return bytes;
    }

    /// <summary>Returns the address in a common form, since one end may see IPv6 and the other IPv4.</summary>
    private static string Normalize(EndPoint? address) => address is IPEndPoint { Address.IsIPv4MappedToIPv6: true } ip
        ? new IPEndPoint(ip.Address.MapToIPv4(), ip.Port).ToString()
        : address?.ToString() ?? "";

    [LoggerMessage(6012, LogLevel.Warning, "The connection with {Remote} between silos is refused: {Problem}.")]
    private partial void LogRefused(string? remote, string problem);
}
