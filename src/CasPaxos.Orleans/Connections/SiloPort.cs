using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Connections;

/// <summary>A port on which this silo listens.</summary>
/// <param name="Name">Its name in messages.</param>
/// <param name="OpenAddress">Where other machines can reach it; null if they cannot.</param>
/// <param name="HasTls">Returns true if its connections are encrypted.</param>
internal sealed record SiloPort(string Name, IPEndPoint? OpenAddress, Func<bool> HasTls)
{
    /// <summary>Orleans' port for other silos.</summary>
    public static SiloPort ForSilos(IServiceProvider services)
    {
        var endpoints = EndpointsOf(services);
        return new(
            "the port for silos",
            IfOpen(endpoints.SiloListeningEndpoint ?? Advertised(endpoints, endpoints.SiloPort)),
            () => TlsFinder.IsIn(services, ConnectionsOf(services).ConfigureSiloInboundBuilder));
    }

    /// <summary>Orleans' port for clients.</summary>
    public static SiloPort Gateway(IServiceProvider services)
    {
        var endpoints = EndpointsOf(services);
        var advertised = endpoints.GatewayPort == 0 ? null : Advertised(endpoints, endpoints.GatewayPort);
        return new(
            "the gateway",
            IfOpen(endpoints.GatewayListeningEndpoint ?? advertised),
            () => TlsFinder.IsIn(services, ConnectionsOf(services).ConfigureGatewayInboundBuilder));
    }

    /// <summary>Returns an address if other machines can reach it; otherwise null.</summary>
    public static IPEndPoint? IfOpen(EndPoint? listens) =>
        listens is IPEndPoint address && !IPAddress.IsLoopback(address.Address) ? address : null;

    private static EndpointOptions EndpointsOf(IServiceProvider services) =>
        services.GetService<IOptions<EndpointOptions>>()?.Value ?? new EndpointOptions();

    private static IPEndPoint Advertised(EndpointOptions endpoints, int port) =>
        new(endpoints.AdvertisedIPAddress ?? IPAddress.Loopback, port);

#pragma warning disable CA1859 // Only the interface has the methods that build a pipeline.
    private static SiloConnectionOptions.ISiloConnectionBuilderOptions ConnectionsOf(IServiceProvider services) =>
        services.GetRequiredService<IOptions<SiloConnectionOptions>>().Value;
#pragma warning restore CA1859
}
