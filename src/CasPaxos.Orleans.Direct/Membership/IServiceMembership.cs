namespace CasPaxos.Orleans.Direct;

/// <summary>
/// The membership of the other Orleans clusters with this silo's service id. It is a service only on silos that keep
/// their own membership in registers.
/// </summary>
internal interface IServiceMembership
{
    /// <summary>The longest time between two heartbeats of a running silo, while they are read.</summary>
    TimeSpan StoredHeartbeatPeriod { get; }

    /// <summary>
    /// Returns a value that changes with each heartbeat, for those of the silos that another cluster has not declared
    /// dead.
    /// </summary>
    Task<Dictionary<SiloAddress, ETag>> ReadHeartbeatsAsync(
        IReadOnlyCollection<SiloAddress> silos, CancellationToken cancellationToken);
}
