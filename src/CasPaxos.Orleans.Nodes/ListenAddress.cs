using System.Globalization;
using System.Net;

namespace CasPaxos.Orleans;

/// <summary>Where a node listens, in the terms of <see cref="Grpc.Serving.AcceptorServerOptions.Listen"/>.</summary>
internal static class ListenAddress
{
    private const string Localhost = "localhost";

    /// <summary>The default for a node. Only loopback is special, because a name may lead to any address.</summary>
    public static EndPoint Of(Uri node) =>
        !node.IsLoopback ? new IPEndPoint(IPAddress.IPv6Any, node.Port)
        : !IPAddress.TryParse(node.Host, out var address) ? new DnsEndPoint(Localhost, node.Port)
        : new IPEndPoint(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, node.Port);

    /// <summary>Parses <see cref="CasPaxosClusterOptions.Listen"/>; null if it is not valid.</summary>
    public static EndPoint? Read(string text)
    {
        if (text.Split(':') is [var host, var digits]
            && ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0)
        {
            if (host == "*")
            {
                return new IPEndPoint(IPAddress.IPv6Any, port);
            }

            if (host.Equals(Localhost, StringComparison.OrdinalIgnoreCase))
            {
                return new DnsEndPoint(Localhost, port);
            }
        }

        return IPEndPoint.TryParse(text, out var place) && place.Port > 0 ? place : null;
    }

    public static string Describe(EndPoint place) => place switch
    {
        DnsEndPoint name => $"{name.Host}:{name.Port}",
        IPEndPoint any when any.Address.Equals(IPAddress.IPv6Any) => $"*:{any.Port}",
        _ => $"{place}",
    };
}
