using System.Net;
using System.Net.Sockets;

namespace CasPaxos.Silo;

/// <summary>
/// Tests the ports before the silo starts. Later, an error about an occupied port would not name the setting.
/// </summary>
internal static class ListenCheck
{
    /// <summary>All addresses of this machine. Listeners on the IPv6 one accept IPv4 too.</summary>
    public static IPAddress AnyAddress => Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;

    /// <exception cref="StartException">A port or an address cannot be used; the message names the setting.</exception>
    public static void Run(SiloHostOptions options)
    {
        var advertised = options.ListenOnAnyAddress ? AnyAddress : IPAddress.Parse(options.AdvertisedIPAddress);
        Try(nameof(options.SiloPort), new IPEndPoint(advertised, options.SiloPort));
        if (options.GatewayPort != 0)
        {
            Try(nameof(options.GatewayPort), new IPEndPoint(advertised, options.GatewayPort));
        }

        foreach (var address in HttpAddress.ReadAll(options.HttpUrl))
        {
            Try(nameof(options.HttpUrl), address.Endpoint);
        }
    }

    private static void Try(string setting, IPEndPoint endpoint)
    {
        try
        {
            using var listener = new TcpListener(endpoint);
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
            {
                listener.Server.DualMode = true;
            }

            listener.Start();
        }
        catch (SocketException failure)
        {
            throw new StartException(
                $"{SiloHostOptions.Section}:{setting}: {endpoint} cannot be used: {failure.Message}.");
        }
    }
}
