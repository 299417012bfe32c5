using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Following;

/// <summary>All that a follower needs from outside, except its target. The simulation replaces it.</summary>
internal interface IFollowedCluster
{
    Configuration Configuration { get; }

    TimeProvider Time { get; }

    /// <summary>The most keys in one request, and in one transaction.</summary>
    int PageSize { get; }

    long NextRandom();

    IFollowedStore FindStore(Configuration configuration, int slot);

    /// <summary>Looks for a newer configuration, and gives silent stores another chance.</summary>
    Task RefreshAsync(CancellationToken stop);

    Task<Outcome> ReadSealedAsync(RegisterKey key, CancellationToken stop);
}

/// <summary>A store in one epoch. Each method returns null if the store is silent, or has another epoch.</summary>
internal interface IFollowedStore
{
    /// <summary>True if it is in this process.</summary>
    bool IsNear { get; }

    /// <inheritdoc cref="IJournal.ReadChangesAsync"/>
    Task<JournalPage?> ReadChangesAsync(long? position, CancellationToken stop);

    /// <summary>Returns the rows of the first keys, in their order; at least one.</summary>
    Task<IReadOnlyList<CopiedRow>?> ReadRowsAsync(
        IReadOnlyList<RegisterKey> keys, bool withValues, CancellationToken stop);

    Task<ScanPage?> ScanAsync(ScanRequest request, CancellationToken stop);
}
