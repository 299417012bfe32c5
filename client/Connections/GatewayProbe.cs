using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace CasPaxos.Client;

/// <summary>A gateway that has accepted a connection.</summary>
/// <param name="Host">The host as the user gave it. The gateway's certificate must contain this name.</param>
/// <param name="EndPoint">The address where it listens.</param>
internal sealed record Gateway(string Host, IPEndPoint EndPoint);

/// <summary>
/// Tests which gateways listen, before Orleans connects. This is fast, and it shows what is wrong with each gateway.
/// </summary>
internal static class GatewayProbe
{
    /// <summary>
    /// How long to wait for further gateways after the first. They are only needed if that one fails.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(50);

    /// <summary>Returns the gateways that listen, at least one.</summary>
    /// <exception cref="CommandFailedException">An address is malformed, or no gateway listens.</exception>
    public static async Task<IReadOnlyList<Gateway>> FindAsync(
        IReadOnlyList<string> addresses, ConnectionSettings settings, CancellationToken cancellationToken)
    {
        var parsed = addresses.Select(Parse).ToList(); // Checks all addresses before it connects to any.
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        end.CancelAfter(settings.Patience.Dial);
        var found = new List<Gateway>();
        var failures = new List<string>();
        var tries = parsed.Select(address => TryAsync(address.Host, address.Port, end.Token)).ToList();
        await foreach (var done in Task.WhenEach(tries).WithCancellation(CancellationToken.None))
        {
            var (gateways, failure) = await done;
            if (gateways.Count > 0 && found.Count == 0)
            {
                end.CancelAfter(Grace);
            }

            found.AddRange(gateways);
            failures.Add(failure);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return found.Count > 0
            ? found
            : throw new CommandFailedException(
                ExitCodes.Failed,
                $"Cannot connect to any gateway: {string.Join("; ", failures)}.\n{settings.Origin.Advice}");
    }

    /// <summary>Counts the addresses that accept a connection.</summary>
    public static async Task<int> CountAsync(
        IEnumerable<Uri> places, TimeSpan patience, CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        end.CancelAfter(patience);
        var tries = await Task.WhenAll(places.Select(place => TryAsync(place.IdnHost, place.Port, end.Token)));
        return tries.Count(found => found.Gateways.Count > 0);
    }

    /// <summary>Parses host and port. An IPv6 address is in brackets.</summary>
    public static (string Host, int Port) Parse(string address)
    {
        var colon = address.LastIndexOf(':');
        var host = colon < 0 ? "" : address[..colon].TrimStart('[').TrimEnd(']');
        return host.Length > 0
            && (!host.Contains(':', StringComparison.Ordinal) || IPAddress.TryParse(host, out _))
            && int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= IPEndPoint.MaxPort
                ? (host, port)
                : throw CommandFailedException.Usage(
                    $"'{address}' is not a gateway address. It must be HOST:PORT, such as silo0:30000 or [::1]:30000.");
    }

    /// <summary>Returns every address of the host that listens. If there is none, explains why.</summary>
    private static async Task<(IReadOnlyList<Gateway> Gateways, string Failure)> TryAsync(
        string host, int port, CancellationToken cancellationToken)
    {
        var place = host.Contains(':', StringComparison.Ordinal) ? $"[{host.Trim('[', ']')}]:{port}" : $"{host}:{port}";
        try
        {
            var addresses = IPAddress.TryParse(host, out var literal)
                ? [literal]
                : await Dns.GetHostAddressesAsync(host, cancellationToken);
            var tries = await Task.WhenAll(addresses.Select(
                address => TryAsync(new IPEndPoint(address, port), cancellationToken)));
            return (
                [.. addresses.Zip(tries).Where(one => one.Second is null)
                    .Select(one => new Gateway(host, new IPEndPoint(one.First, port)))],
                $"{place}: {tries.FirstOrDefault(problem => problem is not null) ?? "no address"}");
        }
        catch (SocketException failure)
        {
            return ([], $"{place}: the host is unknown ({failure.Message})");
        }
        catch (OperationCanceledException)
        {
            return ([], $"{place}: its name was not resolved in time");
        }
    }

    private static async Task<string?> TryAsync(IPEndPoint endPoint, CancellationToken cancellationToken)
    {
        try
        {
            // Even this fails on a machine without IPv6, and must not hide the other addresses of the host.
            using var socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(endPoint, cancellationToken);
            return null;
        }
        catch (SocketException failure)
        {
            return failure.Message;
        }
        catch (OperationCanceledException)
        {
            return "no answer in time";
        }
    }
}
