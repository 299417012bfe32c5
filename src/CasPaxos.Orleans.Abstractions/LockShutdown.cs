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
        onStop: _ => Task.WhenAll(Find(services).Select(static coordinator => coordinator.CloseLocksAsync())));

    private static Coordinator[] Find(IServiceProvider services)
    {
        try
        {
            return
            [
                .. services.GetServices<Coordinator>(),
                .. services.GetKeyedServices<Coordinator>(CoordinationKeys.Reserved),
            ];
        }
        catch (ObjectDisposedException)
        {
            return []; // The host is disposed without a stop. So are its coordinators, which then free their locks.
        }
    }
}
