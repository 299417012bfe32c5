using System.Diagnostics.CodeAnalysis;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Coordinating;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Service;
using Microsoft.Extensions.DependencyInjection;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;
using Orleans.Runtime.Hosting;

namespace CasPaxos.Orleans.Hosting;

/// <summary>
/// Adds the grains of the register service to a silo that has the service. Orleans adds all public and internal grain
/// classes of an assembly to every silo that refers to it, and other silos then place these grains there. So the
/// classes that can be activated are private. They have the names by which Orleans finds the class of an interface.
/// </summary>
internal static class ServiceGrains
{
    private const string ServiceType = "caspaxos.service";

    public static void AddTo(IServiceCollection services)
    {
        RequiredGrains.AddTo(services, typeof(AcceptorGrain), typeof(RegisterServiceGrain), typeof(StoreProbeGrain));
        services.AddGrainDirectory(
            ComputedDirectory.Name,
            static (provider, _) => ActivatorUtilities.CreateInstance<ComputedDirectory>(provider));
        services.AddSingleton<IGrainDirectoryResolver, ServiceDirectory>();
        services.AddSingleton<AccessFilter>()
            .AddSingleton<IIncomingGrainCallFilter>(static provider => provider.GetRequiredService<AccessFilter>());
    }

    [GrainType("caspaxos.acceptor")]
    private sealed class AcceptorGrain(
        RegisterHost stores, LocalAcceptors local, AcceptorMap map, ILocalSiloDetails silo, AccessFilter access)
        : Acceptors.AcceptorGrain(stores, local, map, silo), IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => access.InvokeAtGrain(context);
    }

    [GrainType(ServiceType)]
    private sealed class RegisterServiceGrain(
        SiloRegisters registers,
        ClientRequests clients,
        ClientWatches watches,
        ClientKeys keys,
        StoreProbes probes,
        ClusterMonitor monitor,
        ServiceReporter reporter,
        AccessFilter access)
        : Service.RegisterServiceGrain(registers, clients, watches, keys, probes, monitor, reporter),
            IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => access.InvokeAtGrain(context);
    }

    [GrainType(Service.StoreProbeGrain.Name)]
    private sealed class StoreProbeGrain(
        RegisterHost stores, ClusterMonitor monitor, ILocalSiloDetails silo, AccessFilter access)
        : Service.StoreProbeGrain(stores, monitor, silo), IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => access.InvokeAtGrain(context);
    }

    /// <summary>
    /// Gives the service grain its directory. An attribute would name it to all silos, and the gateway of a silo
    /// without the service could then not pass on the calls of its clients.
    /// </summary>
    private sealed class ServiceDirectory(IServiceProvider services) : IGrainDirectoryResolver
    {
        public bool TryResolveGrainDirectory(
            GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out IGrainDirectory? grainDirectory)
        {
            grainDirectory = grainType == GrainType.Create(ServiceType)
                ? services.GetRequiredKeyedService<IGrainDirectory>(ComputedDirectory.Name)
                : null;
            return grainDirectory is not null;
        }
    }
}
