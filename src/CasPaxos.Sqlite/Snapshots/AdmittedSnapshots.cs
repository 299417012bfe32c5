using CasPaxos.Cuts;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Snapshots;

/// <summary>Admits to the snapshots of a store only while it serves, so that no old copy counts (rule 5).</summary>
internal sealed class AdmittedSnapshots(SqliteAcceptor acceptor) : INodeSnapshots
{
    public IJournaledStore Journal => ((IJournalSource)acceptor).Journal;

    public Task<Guid> OpenAsync(long epoch, CancellationToken cancellationToken) =>
        RunAsync(snapshots => snapshots.OpenAsync(epoch, cancellationToken), cancellationToken);

    public Task HoldAsync(Guid snapshot, TimeSpan limit, CancellationToken cancellationToken) =>
        RunAsync(snapshots => snapshots.HoldAsync(snapshot, limit, cancellationToken), cancellationToken);

    public Task<bool> ReleaseAsync(Guid snapshot, CancellationToken cancellationToken) =>
        RunAsync(snapshots => snapshots.ReleaseAsync(snapshot, cancellationToken), cancellationToken);

    public Task<CutPage> ReadAsync(Guid snapshot, RegisterKey? after, int limit, CancellationToken cancellationToken) =>
        ReadAsync(snapshots => snapshots.ReadAsync(snapshot, after, limit, cancellationToken), cancellationToken);

    public Task<IReadOnlyList<CutRow>> ReadKeysAsync(
        Guid snapshot, IReadOnlyList<RegisterKey> keys, CancellationToken cancellationToken) =>
        ReadAsync(snapshots => ((FileSnapshot)snapshots.Find(snapshot)).ReadAsync(keys), cancellationToken);

    public Task DropAsync(Guid snapshot, CancellationToken cancellationToken) =>
        RunAsync(snapshots => snapshots.DropAsync(snapshot, cancellationToken), cancellationToken);

    private static SnapshotSet Admit(Store store) =>
        store.Serves ? store.Snapshots : throw new StoreException("it is no member yet.");

    private Task<T> RunAsync<T>(Func<SnapshotSet, Task<T>> use, CancellationToken cancellationToken) =>
        acceptor.RunAsync(store => use(Admit(store)), cancellationToken);

    private Task<T> ReadAsync<T>(Func<SnapshotSet, Task<T>> read, CancellationToken cancellationToken) =>
        acceptor.RunPatientlyAsync(store => read(Admit(store)), cancellationToken);

    private Task<bool> RunAsync(Func<SnapshotSet, Task> use, CancellationToken cancellationToken) => RunAsync<bool>(
        async snapshots =>
        {
            await use(snapshots);
            return true;
        },
        cancellationToken);
}
