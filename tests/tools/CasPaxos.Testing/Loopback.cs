using System.Net;
using System.Net.NetworkInformation;

namespace CasPaxos.Testing;

/// <summary>The loopback interface of this machine.</summary>
public static class Loopback
{
    /// <summary>True if <c>::1</c> exists. Many containers lack it.</summary>
    public static bool HasIPv6 { get; } = NetworkInterface.GetAllNetworkInterfaces()
        .SelectMany(card => card.GetIPProperties().UnicastAddresses)
        .Any(own => own.Address.Equals(IPAddress.IPv6Loopback));
}
