namespace CasPaxos.Registers.Maintenance;

/// <summary>What an import or a restore must know about silos that run on its cluster.</summary>
internal interface ISiloWrites
{
    /// <summary>True if silos make such a register by themselves, and it has no data. A restore replaces it.</summary>
    bool IsPlaceholder(RegisterKey key, Snapshot present);

    /// <summary>Says why a silo would ignore a new value of a register, and later replace it; null if none.</summary>
    string? FindObstacle(RegisterKey key, Snapshot present);

    /// <summary>True for a log from which silos call grains. A restore writes it after the grains' data.</summary>
    bool StartsWork(string key);

    /// <summary>Returns the prefix of all queues of the same provider; null if the key is no queue.</summary>
    string? FindFamily(string key);
}
