using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace CasPaxos.Orleans.Health;

/// <summary>The register service of this silo. It asks no other silo for the status, since that one may hang.</summary>
/// <param name="services">Resolved late: the service needs the membership table, which may need this object.</param>
internal sealed class SiloHealth(IServiceProvider services) : IHealthSource
{
    public string Name => ServiceHealth.ServiceName;

    /// <summary>Adds what the health check, the log and the metrics tell about a silo.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHealthSource, SiloHealth>());
        services.AddHostedService<ProcessWatch>();
        TeamWatch.AddTo(services);
        services.TryAddSingleton<IPeerClocks, PeerClocks>();
        services.TryAddSingleton<ClusterJobs>();
        ClockWatch.AddTo(services);
        SiloLiveness.AddTo(services);
    }

    public async Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        services.GetRequiredService<ISiloStatusOracle>().CurrentStatus == SiloStatus.Active
            ? ServiceHealth.Of(await services.GetRequiredService<ServiceReporter>()
                .StatusAsync(HealthLooks.SlotPatience, cancellationToken))
            : new RegisterHealth(HasQuorum: false, [], services.GetRequiredService<RegisterHost>().Restore.IsWaiting
                ? "The silo waits for the end of a restore."
                : "The silo is not an active member of the cluster.");
}
