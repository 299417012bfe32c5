namespace CasPaxos.Orleans.Failover;

/// <summary>Decides when a silo whose thread pool is blocked sends a spare heartbeat (rule F7).</summary>
internal static class HeartbeatRules
{
    /// <summary>By then, the receiver has missed the heartbeats, and has begun to count the time of rule F12.</summary>
    public static readonly TimeSpan SpareAfter = TimeSpan.FromSeconds(4);

    /// <summary>Orleans' default response timeout. The calls that wait for the silo fail then anyway.</summary>
    private static readonly TimeSpan SpareUntil = TimeSpan.FromSeconds(30);

    /// <param name="age">The time since the thread pool has last sent a heartbeat on the connection.</param>
    public static bool NeedsSpare(TimeSpan age) => age >= SpareAfter && age <= SpareUntil;
}
