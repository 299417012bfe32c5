using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Zones;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Failover;

/// <summary>Adds the services and defaults of failover.</summary>
internal static class FailoverHosting
{
    /// <summary>A client sends calls to a frozen gateway until it reads the list again.</summary>
    private static readonly TimeSpan GatewayRefresh = TimeSpan.FromSeconds(5);

    public static void AddToClient(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(ZoneGateways.Connections)))
        {
            return;
        }

        services.AddDefault<GatewayOptions>(static gateways => gateways.GatewayListRefreshPeriod = GatewayRefresh);
        services.AddSingleton<ZoneGateways.Connections>().Configure<ClientConnectionOptions>(
            static connections => connections.ConfigureConnection(ZoneGateways.Connections.Watch));
    }

    /// <summary>Makes the registered <see cref="CasPaxosMembershipTable"/> that of Orleans.</summary>
    public static void AddToSilo(IServiceCollection services)
    {
        Func<IServiceProvider, IMembershipTable> own = GetTable;
        services.AddSingleton(own);
        if (services.Any(static service => service.ServiceType == typeof(CrashWatch)))
        {
            return;
        }

        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<ProbeSettings>(
            provider,
            own.Equals(services.LastOrDefault(static service => service.ServiceType == typeof(IMembershipTable))
                ?.ImplementationFactory)));
        services.AddSingleton<IOptionsFactory<ClusterMembershipOptions>>(
            static provider => provider.GetRequiredService<ProbeSettings>());
        services.AddSingleton<EvictionHistory>().AddSingleton<EvictionReports>().AddSingleton<EvictionGuard>();
        services.AddSingleton<SuspectWatch>().AddSingleton<Prober>().AddSingleton<Evictor>();
        services.AddGrainService<WitnessService>();
        services.AddParticipant<HeartbeatReceiver>().AddParticipant<HeartbeatSender>();
        services.AddParticipant<HeartbeatResponder>();
        services.AddParticipant<CrashWatch>().AddParticipant<SilenceWatch>().AddParticipant<Departure>();
        services.AddParticipant<ReachWatch>();
        SuccessorConnections.AddTo(services);
        services.AddSingleton<ILivenessSource>(static provider => provider.GetRequiredService<ReachWatch>());
        services.AddSingleton<SetupPart>(static provider => provider.GetRequiredService<ProbeSettings>().AddTo);
        services.AddSingleton<StartWarnings>();
        services.AddSingleton<SetupPart>(static provider => provider.GetRequiredService<StartWarnings>().AddTo);
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            static provider => provider.GetRequiredService<StartWarnings>());

        // Before TLS and the handshake, which would take a heartbeat connection for an intruder.
        ConnectionHooks.Add<HeartbeatReceiver>(
            services, ConnectionKind.FromSilo, HookOrder.First, static receiver => receiver.AcceptAsync);
        ConnectionHooks.Add<CrashWatch>(services, ConnectionKind.FromSilo, HookOrder.AsAdded, Watch);
        ConnectionHooks.Add<CrashWatch>(services, ConnectionKind.ToSilo, HookOrder.AsAdded, Watch);
    }

    private static IServiceCollection AddParticipant<T>(this IServiceCollection services)
        where T : class, ILifecycleParticipant<ISiloLifecycle> => services.AddSingleton<T>()
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<T>());

    private static CasPaxosMembershipTable GetTable(IServiceProvider services) =>
        services.GetRequiredService<CasPaxosMembershipTable>();

    /// <summary>It comes first, so that the application's own value wins wherever it sets it.</summary>
    private static void AddDefault<TOptions>(this IServiceCollection services, Action<TOptions> configure)
        where TOptions : class => services.Insert(
        0, ServiceDescriptor.Singleton<IConfigureOptions<TOptions>>(new ConfigureOptions<TOptions>(configure)));

    private static Func<ConnectionContext, ConnectionDelegate, Task> Watch(CrashWatch watch) =>
        async (connection, next) =>
        {
            try
            {
                await next(connection);
            }
            finally
            {
                watch.OnConnectionEnded();
            }
        };
}
