using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>The connections of a silo.</summary>
internal enum ConnectionKind
{
    FromClient,
    FromSilo,
    ToSilo,
}

/// <summary>Where a hook stands among those of the application, such as TLS.</summary>
internal enum HookOrder
{
    /// <summary>It gets the bytes as they are on the network.</summary>
    First,

    AsAdded,

    /// <summary>It gets the bytes as Orleans reads and writes them.</summary>
    Last,
}

/// <summary>The only code that knows how Orleans lets others take part in a silo's connections.</summary>
internal static class ConnectionHooks
{
    /// <param name="services">The services of a silo.</param>
    /// <param name="kind">The connections.</param>
    /// <param name="order">The place among other hooks.</param>
    /// <param name="middleware">Returns the method that serves a connection, given the rest of the pipeline.</param>
    public static void Add<TService>(
        IServiceCollection services,
        ConnectionKind kind,
        HookOrder order,
        Func<TService, Func<ConnectionContext, ConnectionDelegate, Task>> middleware)
        where TService : notnull
    {
        var hook = order == HookOrder.Last
            ? ServiceDescriptor.Singleton<IPostConfigureOptions<SiloConnectionOptions>>(
                new PostConfigureOptions<SiloConnectionOptions>(Options.DefaultName, Configure))
            : ServiceDescriptor.Singleton<IConfigureOptions<SiloConnectionOptions>>(
                new ConfigureOptions<SiloConnectionOptions>(Configure));
        services.Insert(order == HookOrder.First ? 0 : services.Count, hook);

        void Configure(SiloConnectionOptions options)
        {
            Action<Action<IConnectionBuilder>> add = kind switch
            {
                ConnectionKind.FromClient => options.ConfigureGatewayInboundConnection,
                ConnectionKind.FromSilo => options.ConfigureSiloInboundConnection,
                _ => options.ConfigureSiloOutboundConnection,
            };
            add(connections =>
            {
                var run = middleware(connections.ApplicationServices.GetRequiredService<TService>());
                connections.Use(next => connection => run(connection, next));
            });
        }
    }
}
