using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Registers.ChangeLogs;

/// <summary>A snapshot of a database.</summary>
internal interface IDatabaseSnapshot : IStoreSnapshot
{
    /// <inheritdoc cref="IJournaledSnapshots.ReadKeysAsync" path="/summary"/>
    Task<IReadOnlyList<CutRow>> ReadKeysAsync(IReadOnlyList<RegisterKey> keys);
}

/// <summary>The snapshots of a replica in a database, and its change log, which may be off.</summary>
/// <param name="set">Makes snapshots that are an <see cref="IDatabaseSnapshot"/>.</param>
/// <param name="table">Null if the product has no change log.</param>
internal sealed class DatabaseSnapshots(SnapshotSet set, IChangeTable? table) : IJournaledSnapshots, IDisposable
{
    /// <summary>Null if the product has none.</summary>
    public ChangeLog? Log { get; } = table is null ? null : new(table);

    public IJournal? Changes => Log;

    /// <summary>Returns the change log behind an acceptor; null if its kind of store has none.</summary>
    public static ChangeLog? LogOf(IAcceptor? acceptor) =>
        ((acceptor as ISnapshotSource)?.Snapshots as DatabaseSnapshots)?.Log;

    public Task<Guid> OpenAsync(long epoch, CancellationToken cancellationToken) =>
        set.OpenAsync(epoch, cancellationToken);

    public Task HoldAsync(Guid snapshot, TimeSpan limit, CancellationToken cancellationToken) =>
        set.HoldAsync(snapshot, limit, cancellationToken);

    public Task<bool> ReleaseAsync(Guid snapshot, CancellationToken cancellationToken) =>
        set.ReleaseAsync(snapshot, cancellationToken);

    public Task<CutPage> ReadAsync(Guid snapshot, RegisterKey? after, int limit, CancellationToken cancellationToken) =>
        set.ReadAsync(snapshot, after, limit, cancellationToken);

    public async Task<IReadOnlyList<CutRow>> ReadKeysAsync(
        Guid snapshot, IReadOnlyList<RegisterKey> keys, CancellationToken cancellationToken) =>
        await ((IDatabaseSnapshot)set.Find(snapshot)).ReadKeysAsync(keys).WaitAsync(cancellationToken);

    public Task DropAsync(Guid snapshot, CancellationToken cancellationToken) =>
        set.DropAsync(snapshot, cancellationToken);

    public void Dispose() => set.Dispose();
}
