namespace CasPaxos.Orleans;

internal static class SiloStatuses
{
    /// <summary>A silo that is shutting down answers no more, but its grains may write until it is dead.</summary>
    public static bool MayRunGrains(this SiloStatus status) =>
        status is SiloStatus.Active or SiloStatus.ShuttingDown or SiloStatus.Stopping;
}
