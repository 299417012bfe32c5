using System.Net;
using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Orleans.Runtime.Messaging;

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
            () => UsesTls(services, ConnectionsOf(services).ConfigureSiloInboundBuilder));
    }

    /// <summary>Orleans' port for clients.</summary>
    public static SiloPort Gateway(IServiceProvider services)
    {
        var endpoints = EndpointsOf(services);
        var advertised = endpoints.GatewayPort == 0 ? null : Advertised(endpoints, endpoints.GatewayPort);
        return new(
            "the gateway",
            IfOpen(endpoints.GatewayListeningEndpoint ?? advertised),
            () => UsesTls(services, ConnectionsOf(services).ConfigureGatewayInboundBuilder));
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

    /// <summary><c>UseTls</c> leaves no options behind, only a step in the pipeline of connections.</summary>
    private static bool UsesTls(IServiceProvider services, Action<IConnectionBuilder> configure)
    {
        var pipeline = new TlsFinder(services);
        configure(pipeline);
        return pipeline.HasTls;
    }

    private sealed class TlsFinder(IServiceProvider services) : IConnectionBuilder
    {
        private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance;

        public bool HasTls { get; private set; }

        public IServiceProvider ApplicationServices => services;

        /// <summary>Orleans adds a middleware as a closure over it.</summary>
        public IConnectionBuilder Use(Func<ConnectionDelegate, ConnectionDelegate> middleware)
        {
            HasTls |= middleware.Target is { } closure && closure.GetType().GetFields(Any).Any(one =>
                one.GetValue(closure) is IConnectionMiddleware step
                && step.GetType().Assembly == typeof(TlsOptions).Assembly);
            return this;
        }

        public ConnectionDelegate Build() => static _ => Task.CompletedTask;
    }
}
