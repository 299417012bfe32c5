using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Coordinating;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Hosting;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Probing;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.LeaseProviders;
using Orleans.Metadata;

namespace Orleans.Hosting;

/// <summary>Adds the register service to silos.</summary>
public static class CasPaxosSiloBuilderExtensions
{
    /// <summary>
    /// Adds the register service: the acceptors of this silo's slot, proposers for all registers, and an
    /// <see cref="IRegisterClient"/> and a <see cref="Coordinator"/> for its grains.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options, at least the slots.</param>
    /// <remarks>
    /// The section <c>CasPaxos</c> of the host's configuration applies too. Options from code override it, and access
    /// rules from both places apply.
    /// A silo with invalid options does not start: an <see cref="OrleansConfigurationException"/> names them.
    /// </remarks>
    public static ISiloBuilder AddCasPaxos(this ISiloBuilder builder, Action<CasPaxosOptions> configure) =>
        builder.AddCasPaxos(options => options.Configure(configure));

    /// <summary>Does the same with options from a section such as <c>CasPaxos</c>.</summary>
    public static ISiloBuilder AddCasPaxos(this ISiloBuilder builder, IConfiguration section) =>
        builder.AddCasPaxos(options => options.BindSection(section, ServiceSettings.Others));

    /// <summary>Does the same with options that depend on services.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options, at least the slots.</param>
    public static ISiloBuilder AddCasPaxos(
        this ISiloBuilder builder, Action<OptionsBuilder<CasPaxosOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        var services = builder.Services;
        configure(services.AddProviderOptions<CasPaxosOptions, CasPaxosOptionsValidator>());
        if (services.Any(service => service.ServiceType == typeof(RegisterHost)))
        {
            return builder; // The service was added before. These options are applied after the earlier ones.
        }

        ServiceSettings.AddDefaults(builder);
        ServiceHost.AddTo(services);
        EarlyCalls.AddTo(services);
        TransactionGuard.AddTo(services, expectsStorage: true);
        OrleansProbe.AddTo(services, new());
        services.AddSingleton<SlotLabels>();
        services.AddSingleton<AcceptorMap>();
        services.AddSingleton<LocalAcceptors>();
        services.AddSingleton<IGrainPropertiesProvider, SlotLabel>();
        services.AddSingleton<SiloVersions>();
        services.AddSingleton<ServiceReporter>();
        services.AddSingleton<ClusterMonitor>();
        services.AddSingleton<SetupReporter>().AddSingleton<SharedSettings>().AddSingleton<OwnHealth>();
        services.TryAddSingleton<HealthSources>();
        ServiceList.AddTo(services);
        services.AddSingleton<StoreProbes>();
        services.AddSingleton<ClientKeys>();
        services.AddSingleton<ClientRequests>();
        services.AddSingleton<AuditLog>();
        services.AddSingleton<AccessControl>();
        services.AddTransient<IConfigurationValidator, PortCheck>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, BackgroundVerifier>();
        services.AddSingleton(SiloAdmin.Create).AddSingleton<IGrainForgetter, GrainForgetter>();
        services.AddSingleton<SiloCluster>();
        services.AddSingleton<IRegisterCluster>(provider => provider.GetRequiredService<SiloCluster>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => provider.GetRequiredService<SiloCluster>());
        SiloHealth.AddTo(services);
        BackupSettings.AddTo(services);
        AddCoordination(services);
        services.AddPlacementDirector<AcceptorPlacement, AcceptorPlacementDirector>();
        ServiceGrains.AddTo(services);
        services.AddOptions<ConnectionGuardOptions>().Configure<IOptions<CasPaxosOptions>>(
            static (guard, registers) => (guard.ClusterSecrets, guard.GatewayConnectionsMax) =
                (registers.Value.ClusterSecrets, registers.Value.GatewayConnectionsMax));
        return builder.GuardConnections();
    }

    /// <summary>
    /// Guards the ports of a silo that has no register service, in a cluster where other silos have it.
    /// <see cref="AddCasPaxos(ISiloBuilder, Action{CasPaxosOptions})"/> does the same. Clients may call grains, but
    /// cannot impersonate other clients or silos. Two silos connect only if both know a secret of the cluster.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="clusterSecrets">
    /// The <see cref="CasPaxosOptions.ClusterSecrets"/> of the other silos; none if they have none.
    /// </param>
    /// <exception cref="ArgumentException">There are too many secrets, or one of them is too short.</exception>
    public static ISiloBuilder UseConnectionGuard(this ISiloBuilder builder, params string[] clusterSecrets)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(clusterSecrets);
        var errors = new ValidateOptionsResultBuilder();
        ConnectionGuardOptions.Check(clusterSecrets, nameof(clusterSecrets), errors);
        if (errors.Build() is { Failed: true } wrong)
        {
            throw new ArgumentException(wrong.FailureMessage, nameof(clusterSecrets));
        }

        builder.Services.Configure<ConnectionGuardOptions>(guard => guard.ClusterSecrets = clusterSecrets);
        return builder.GuardConnections();
    }

    /// <summary>
    /// Adds an <see cref="ILeaseProvider"/> on the register service, for <c>UseLeaseBasedQueueBalancer</c> of streams.
    /// Its leases last from 1 s to 1 day.
    /// </summary>
    public static ISiloBuilder UseCasPaxosLeaseProvider(this ISiloBuilder builder) =>
        builder.ConfigureServices(static services => services.AddSingleton<ILeaseProvider, RegisterLeaseProvider>());

    private static void AddCoordination(IServiceCollection services)
    {
        // The validation of all options comes later, and reports invalid ones.
        services.AddSingleton(static provider => new Coordinator(
            new WatchHub(new ProcessContext(provider.GetRequiredService<IRegisterClient>()), OptionsOf(provider)),
            OptionsOf(provider)));
        services.TryAddSingleton<IRegisterLock>(static provider => provider.GetRequiredService<Coordinator>());

        // The locks of Orleans itself have their own session, which clients cannot end.
        services.AddKeyedSingleton(CoordinationKeys.Reserved, static (provider, _) => new Coordinator(
            provider.GetRequiredService<Coordinator>().Hub, OptionsOf(provider), CoordinationKeys.Reserved));
        services.AddSingleton<ClientWatches>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, SessionReaper>();
        services.AddSingleton<ActivationLocks>();
        services.AddSingleton<IActivationWorkingSetObserver>(
            static provider => provider.GetRequiredService<ActivationLocks>());
        services.AddSingleton<IConfigureGrainContextProvider>(
            static provider => provider.GetRequiredService<ActivationLocks>());

        static CoordinationOptions OptionsOf(IServiceProvider provider) =>
            provider.GetRequiredService<IOptions<CasPaxosOptions>>().Value.Coordination;
    }

    private static ISiloBuilder GuardConnections(this ISiloBuilder builder)
    {
        var services = builder.Services;
        if (services.Any(service => service.ServiceType == typeof(GatewayGuard)))
        {
            return builder;
        }

        services.AddSingleton<ClientConnections>();
        services.AddSingleton<IClientConnections>(provider => provider.GetRequiredService<ClientConnections>());
        services.AddSingleton<GatewayGuard>();
        services.AddSingleton<OrleansWire>();
        OrleansCheck.AddTo(services);
        services.AddTransient<IConfigurationValidator, WireFormatCheck>();
        ClientCallRelay.AddTo(services);
        services.AddSingleton<SiloHandshake>();

        // These run last, so that they see the data after TLS has decrypted it.
        const HookOrder Last = HookOrder.Last;
        ConnectionHooks.Add<GatewayGuard>(services, ConnectionKind.FromClient, Last, static one => one.ReceiveAsync);
        ConnectionHooks.Add<SiloHandshake>(services, ConnectionKind.FromSilo, Last, static one => one.AcceptAsync);
        ConnectionHooks.Add<SiloHandshake>(services, ConnectionKind.ToSilo, Last, static one => one.ConnectAsync);
        return builder;
    }
}
