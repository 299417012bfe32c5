using System.Net;
using System.Net.Sockets;

namespace CasPaxos.Grpc.Sessions;

/// <summary>
/// Connects to whichever address of a host answers. .NET tries them one by one, so an IPv6 address without a route
/// would use up the time of a session before the IPv4 address is tried (RFC 8305).
/// </summary>
internal static class Dialer
{
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <exception cref="IOException">No address accepts the connection. The message has each reason.</exception>
    public static async Task<Socket> ConnectAsync(
        IReadOnlyList<IPAddress> addresses, int port, CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var waiting = new Queue<IPAddress>(addresses.GroupBy(address => address.AddressFamily)
            .SelectMany(family => family.Index()).OrderBy(address => address.Index).Select(address => address.Item));
        List<Task<(Socket? Socket, string? Problem)>> tries = [];
        List<string> problems = [];
        try
        {
            while (waiting.Count + tries.Count > 0)
            {
                if (waiting.TryDequeue(out var next))
                {
                    tries.Add(TryAsync(new IPEndPoint(next, port), named: addresses.Count > 1, end.Token));
                }

                var pause = Task.Delay(waiting.Count > 0 ? HeadStart : Timeout.InfiniteTimeSpan, end.Token);
                await Task.WhenAny([.. tries, pause]);
                cancellationToken.ThrowIfCancellationRequested();
                if (tries.Find(attempt => attempt.IsCompleted) is { } done)
                {
                    tries.Remove(done);
                    var (socket, problem) = await done;
                    if (socket is not null)
                    {
                        return socket;
                    }

                    problems.Add(problem!);
                }
            }
        }
        finally
        {
            await end.CancelAsync();
            foreach (var (late, _) in await Task.WhenAll(tries))
            {
                late?.Dispose();
            }
        }

        throw new IOException(problems.Count == 0 ? "its name has no address" : string.Join(", ", problems));
    }

    private static async Task<(Socket? Socket, string? Problem)> TryAsync(
        IPEndPoint place, bool named, CancellationToken cancellationToken)
    {
        Socket? socket = null;
        try
        {
            // Even this fails on a machine without IPv6.
            socket = new Socket(place.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            if (place.Address.IsIPv4MappedToIPv6)
            {
                socket.DualMode = true;
            }

            await socket.ConnectAsync(place, cancellationToken);
            return (socket, null);
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException)
        {
            socket?.Dispose();
            return (null, named ? $"{failure.Message} at {place.Address}" : failure.Message);
        }
    }
}
