using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Cuts;

/// <summary>An acceptor whose store may take part in a cut. One that wraps another one passes this on.</summary>
internal interface ISnapshotSource
{
    /// <summary>Null if the store takes no snapshots, or cannot be reached from this process.</summary>
    ISnapshotStore? Snapshots { get; }
}

/// <summary>
/// The snapshots of one store, by the rules of <see cref="Hold"/>. Each method throws
/// <see cref="AcceptorUnavailableException"/> if the store refuses or does not answer. Safe for concurrent use.
/// </summary>
internal interface ISnapshotStore
{
    /// <summary>Does all that is slow or may fail before a hold, so that the hold itself is short.</summary>
    /// <returns>The random id of a new snapshot.</returns>
    /// <exception cref="CutException">The store takes no snapshot until an operator has acted.</exception>
    Task<Guid> OpenAsync(long epoch, CancellationToken cancellationToken);

    /// <summary>Returns when the store stands still. It does so until the release, or for the limit at most.</summary>
    Task HoldAsync(Guid snapshot, TimeSpan limit, CancellationToken cancellationToken);

    /// <summary>Ends the hold. Later calls make the store keep the snapshot for longer.</summary>
    /// <returns>See <see cref="Hold.Release"/>.</returns>
    Task<bool> ReleaseAsync(Guid snapshot, CancellationToken cancellationToken);

    /// <summary>Reads about so many rows, or <see cref="ScanRequest.ValueBytesMax"/>, after a key.</summary>
    Task<CutPage> ReadAsync(Guid snapshot, RegisterKey? after, int limit, CancellationToken cancellationToken);

    /// <summary>Ends the snapshot and its hold, if the store still has them.</summary>
    Task DropAsync(Guid snapshot, CancellationToken cancellationToken);
}

/// <summary>The snapshots of a node.</summary>
internal interface INodeSnapshots : IJournaledSnapshots
{
    IJournaledStore Journal { get; }

    IJournal? IJournaledSnapshots.Changes => Journal;
}

/// <summary>The snapshots of a store. With its journal, they give the changes between two cuts (rule 46).</summary>
internal interface IJournaledSnapshots : ISnapshotStore
{
    /// <summary>Null if the store can have no journal.</summary>
    IJournal? Changes { get; }

    /// <summary>
    /// Returns the rows of the first keys, in their order: at least one, and about
    /// <see cref="ScanRequest.ValueBytesMax"/> at most. A key without a row has the ballot zero.
    /// </summary>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="keys">1 to <see cref="JournalPage.KeysMax"/> keys.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    Task<IReadOnlyList<CutRow>> ReadKeysAsync(
        Guid snapshot, IReadOnlyList<RegisterKey> keys, CancellationToken cancellationToken);
}

/// <summary>One snapshot in a <see cref="SnapshotSet"/>. Disposing it must not wait for a network.</summary>
internal interface IStoreSnapshot : IDisposable
{
    /// <inheritdoc cref="ISnapshotStore.HoldAsync"/>
    Task HoldAsync(TimeSpan limit);

    /// <inheritdoc cref="ISnapshotStore.ReleaseAsync"/>
    Task<bool> ReleaseAsync();

    /// <inheritdoc cref="ISnapshotStore.ReadAsync"/>
    Task<CutPage> ReadAsync(RegisterKey? after, int limit);
}
