using System.Collections.Immutable;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Health;

/// <summary>One use of registers in this process, for the health check.</summary>
internal interface IHealthSource
{
    /// <summary>The name of its entry in the health check's data.</summary>
    string Name { get; }

    /// <summary>Asks the slots. Throws, or is cancelled, if none answers.</summary>
    Task<RegisterHealth> AskAsync(CancellationToken cancellationToken);
}

/// <summary>The register service of the cluster that this client is connected to.</summary>
/// <param name="services">
/// The source of the grain factory. It is resolved late: grains need the membership table, which may need this object.
/// </param>
internal sealed class ServiceHealth(IServiceProvider services) : IHealthSource
{
    public const string ServiceName = "service";

    public string Name => ServiceName;

    /// <param name="status">The answers of the slots.</param>
    /// <param name="configuration">
    /// Their configuration, if it is known. During a change of the members, only it tells what a quorum is.
    /// </param>
    public static RegisterHealth Of(ServiceStatus status, Configuration? configuration = null) => new(
        configuration?.IsReadQuorum(status.Slots.Where(static slot => slot.Serves)
            .Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Slot))) ?? status.HasQuorum,
        [.. status.Slots.Select(SlotHealth.Of)],
        ClusterId: status.ClusterId,
        Epoch: status.Epoch)
    {
        StopObstacle = status.StopObstacle,
        Teams = TeamHealth.Of(status.Teams, status.Slots.Select(SlotHealth.Of), configuration),
    };

    public async Task<RegisterHealth> AskAsync(CancellationToken cancellationToken)
    {
        // An application may have replaced the register client, which sends the token.
        var client = services.GetService<IRegisterClient>() as GrainRegisterClient
            ?? new GrainRegisterClient(services.GetRequiredService<IGrainFactory>());
        return Of(await client.StatusAsync(cancellationToken));
    }
}

/// <summary>All sources of the health check: those among the services, and those that are added later.</summary>
internal sealed class HealthSources(IEnumerable<IHealthSource> known)
{
    private ImmutableArray<IHealthSource> _all = [.. known];

    public ImmutableArray<IHealthSource> All => _all;

    /// <summary>Adds a source. Has no effect if it was added before.</summary>
    public void Add(IHealthSource source) => ImmutableInterlocked.Update(
        ref _all, static (all, one) => all.Contains(one) ? all : all.Add(one), source);

    public void Remove(IHealthSource source) =>
        ImmutableInterlocked.Update(ref _all, static (all, one) => all.Remove(one), source);
}
