using System.Net;
using System.Net.Sockets;

namespace CasPaxos.Orleans.Failover;

/// <summary>Tells a port without a process from one that accepts or is silent.</summary>
internal static class Ports
{
    /// <summary>Windows reports a refusal only after two seconds.</summary>
    public static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(3);

    public static async Task<bool> RefusesAsync(EndPoint port, CancellationToken cancellationToken) =>
        await VisitAsync(port, static (_, _) => Task.FromResult(Finding.Unsure), cancellationToken) == Finding.Refuses;

    public static async Task<bool> AcceptsAsync(EndPoint port, CancellationToken cancellationToken) =>
        await VisitAsync(port, static (_, _) => Task.FromResult(Finding.Answers), cancellationToken) == Finding.Answers;

    /// <summary>Asks whether this very silo runs. The kernel also accepts for a frozen one, or a stranger.</summary>
    /// <remarks>It uses a new connection, since TCP can keep an old one silent long after an outage.</remarks>
    public static Task<Finding> ProbeAsync(SiloAddress silo) => VisitAsync(
        silo.Endpoint,
        async (socket, limit) =>
        {
            await using var stream = new NetworkStream(socket);
            await stream.WriteAsync(Greeting.ProbeFor(silo).Encode(), limit);
            var answer = new byte[Greeting.Answer.Length];
            await stream.ReadExactlyAsync(answer, limit);
            return Greeting.Answer.SequenceEqual(answer) ? Finding.Answers : Finding.Unsure;
        },
        CancellationToken.None);

    private static async Task<Finding> VisitAsync(
        EndPoint port, Func<Socket, CancellationToken, Task<Finding>> talk, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ConnectMax);
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(port, limit.Token);
            return await talk(socket, limit.Token);
        }
        catch (SocketException failure)
        {
            return failure.SocketErrorCode == SocketError.ConnectionRefused ? Finding.Refuses : Finding.Unsure;
        }
        catch (Exception failure) when (
            failure is IOException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return Finding.Unsure;
        }
    }
}
