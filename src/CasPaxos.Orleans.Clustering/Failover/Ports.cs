using System.Net;
using System.Net.Sockets;

namespace CasPaxos.Orleans.Failover;

/// <summary>Tells a port without a process from one that accepts or is silent.</summary>
internal static class Ports
{
    /// <summary>Windows reports a refusal only after two seconds.</summary>
    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(OperatingSystem.IsWindows() ? 3 : 1);

    public static async Task<bool> RefusesAsync(EndPoint port, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ConnectMax);
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(port, limit.Token);
            return false;
        }
        catch (SocketException failure)
        {
            return failure.SocketErrorCode == SocketError.ConnectionRefused;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }
}
