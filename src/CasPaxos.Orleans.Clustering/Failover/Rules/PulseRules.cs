namespace CasPaxos.Orleans.Failover;

/// <summary>Decides when a silo whose thread pool is blocked sends a spare pulse (rule F7).</summary>
internal static class PulseRules
{
    /// <summary>By then, the receiver has missed the pulses, and has begun to count the time of rule F12.</summary>
    public static readonly TimeSpan SpareAfter = TimeSpan.FromSeconds(4);

    /// <summary>Orleans' default response timeout. The calls that wait for the silo fail then anyway.</summary>
    private static readonly TimeSpan SpareUntil = TimeSpan.FromSeconds(30);

    /// <param name="age">The time since the thread pool has last sent a pulse on the lifeline.</param>
    public static bool NeedsSpare(TimeSpan age) => age >= SpareAfter && age <= SpareUntil;
}
