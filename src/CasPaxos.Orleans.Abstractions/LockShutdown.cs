using CasPaxos.Coordination;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans;

/// <summary>
/// Frees the locks of a host that stops, while it can still reach the registers. The coordinator is disposed too late
/// for that. In a silo, this happens after the grains are deactivated, because they may rely on their locks until then.
/// </summary>
internal sealed class LockShutdown(IServiceProvider services) : ILifecycleParticipant<IClusterClientLifecycle>
{
    public void Participate(IClusterClientLifecycle lifecycle) => Subscribe(lifecycle, services);

    public static void Subscribe(ILifecycleObservable lifecycle, IServiceProvider services) => lifecycle.Subscribe(
        nameof(LockShutdown),
        ServiceLifecycleStage.GrainDeactivation - 1,
        onStart: static _ => Task.CompletedTask,
        onStop: _ => Task.WhenAll(
            services.GetServices<Coordinator>()
                .Concat(services.GetKeyedServices<Coordinator>(CoordinationKeys.Reserved))
                .Select(static coordinator => coordinator.CloseLocksAsync())));
}
