using System.Diagnostics;
using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans.Direct;

/// <summary>How this process has found the slots of a configuration.</summary>
internal sealed class ReplicaLook(Configuration configuration, ServiceStatus status)
{
    private readonly long _taken = Stopwatch.GetTimestamp();

    public ServiceStatus Status => status;

    /// <summary>A cluster that has never grown has one team.</summary>
    public IReadOnlyList<TeamHealth> Teams => TeamHealth.OfEach(
        status.Teams ?? [TeamStatusInfo.OfWhole(configuration)], status.Slots.Select(SlotHealth.Of), configuration);

    public TimeSpan Age => Stopwatch.GetElapsedTime(_taken);
}
