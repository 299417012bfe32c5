using System.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans;

/// <summary>
/// Keeps Orleans from cutting the connection to a silo that has restarted. A connection that was opened for the dead
/// silo reaches its successor, and then carries the successor's calls too. Orleans closes it ten seconds after the
/// eviction, and the calls and answers on their way are lost until their timeout.
/// </summary>
/// <param name="services">Resolved late, because the membership may depend on the caller.</param>
internal sealed class SuccessorConnections(IServiceProvider services)
    : ILifecycleParticipant<ISiloLifecycle>, ISiloStatusListener
{
    private const int Looks = 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private IDictionary Entries => field ??= (IDictionary)Calls.Read(
        services.GetRequiredService(typeof(IClusterClient).Assembly.GetType(SiloLinks.Manager)!), SiloLinks.Entries)!;

    public static void AddTo(IServiceCollection services) => services.TryAddEnumerable(
        ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, SuccessorConnections>());

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SuccessorConnections), ServiceLifecycleStage.RuntimeInitialize, _ =>
        {
            services.GetRequiredService<ISiloStatusOracle>().SubscribeToSiloStatusEvents(this);
            return Task.CompletedTask;
        });

    public void SiloStatusChangeNotification(SiloAddress updatedSilo, SiloStatus status)
    {
        if (status == SiloStatus.Dead)
        {
            Detached.Run(() => WatchAsync(updatedSilo)).Ignore();
        }
    }

    /// <summary>Leaves such a connection listed only under the successor.</summary>
    private void Spare(SiloAddress dead)
    {
        if (Entries[dead] is { } entry && ((IEnumerable)Calls.Read(entry, SiloLinks.Connections)!).Cast<object>()
            .Any(connection => Calls.Read(connection, SiloLinks.Peer) is SiloAddress peer && !peer.Equals(dead)))
        {
            Entries.Remove(dead);
        }
    }

    /// <summary>An attempt to connect that began before the eviction may end after it.</summary>
    private async Task WatchAsync(SiloAddress dead)
    {
        for (var look = 0; look < Looks && Entries.Contains(dead); look++)
        {
            Spare(dead);
            await Task.Delay(Interval, TimeProvider.System);
        }
    }
}
