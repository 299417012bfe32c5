using CasPaxos.Copies;
using CasPaxos.Cuts;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A node, as other processes see it.</summary>
internal sealed class NodeAcceptor(SlotSeat seat, StoreEngine engine)
    : SnapshotAcceptor(seat, engine), IJournalSource, INodeSnapshots
{
    public IJournaledStore Journal => field ??= new NodeJournal(this);

    public Task<IReadOnlyList<CutRow>> ReadKeysAsync(
        Guid snapshot, IReadOnlyList<RegisterKey> keys, CancellationToken cancellationToken) => UseAsync(
        $"{StoreEngine.OfSnapshot}keys",
        writes: false,
        () => ((ModelSnapshot)Engine.Snapshots.Find(snapshot)).Read(keys),
        cancellationToken);

    async Task<SlotStatus> IJournalSource.StatusAsync(CancellationToken cancellationToken)
    {
        var status = await StatusAsync(cancellationToken);
        var bytes = Server.Disk.Rows.Values.Sum(static row => (long)row.Value.Length);
        var figures = new StoreFigures(bytes, LogBytes: 0, Engine.FreeBytes, TimeSpan.Zero, Server.Opening, Mark: 0)
        {
            Warning = Engine.FreeBytes < CasPaxos.Healing.DiskRoom.FreeMin ? "Its disk is almost full." : null,
        };
        return status.Serves ? status with { Store = figures } : status;
    }
}

/// <summary>Carries the requests for a node's journal, rows and installs.</summary>
internal class NodeJournal(NodeAcceptor node) : IJournaledStore
{
    protected NodeAcceptor Node => node;

    protected StoreDisk Disk => node.Server.Disk;

    public Task<JournalPage> ReadChangesAsync(long epoch, long? position, CancellationToken cancellationToken) =>
        ReadAsync("Changes", epoch, () => Disk.Journal.Read(position, node.Engine.DrawPageRows()), cancellationToken);

    public Task<IReadOnlyList<CopiedRow>> ReadRowsAsync(
        long epoch, IReadOnlyList<RegisterKey> keys, bool withValues, CancellationToken cancellationToken)
    {
        return ReadAsync<IReadOnlyList<CopiedRow>>(
            "Rows", epoch, () => [.. keys.Take(node.Engine.DrawPageRows()).Select(RowOf)], cancellationToken);

        CopiedRow RowOf(RegisterKey key) => Disk.Rows.GetValueOrDefault(key) is not { Value: var value } row
            ? new(key, Ballot.Zero)
            : new(key, row.Accepted, withValues ? value : value[..Math.Min(value.Length, RecordHead.BytesMax)]);
    }

    public Task<PageDigest> DigestAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        var counterLimit = Ballot.CounterLimit(Surroundings.Clock.GetUtcNow());
        return ReadAsync("Digest", request.Epoch, Digest, cancellationToken);

        PageDigest Digest() => SnapshotAcceptor.ResultOf(PageDigest.OfAsync(
            request, page => Task.FromResult(node.Engine.Scan(page)), counterLimit, isLate: static () => false));
    }

    public async Task<RowCount> CountAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        var page = await node.ScanAsync(request with { Limit = request.Limit * RowCount.Pages }, cancellationToken);
        return new(page.Rows.Count, page.Complete ? null : page.Rows[^1].Key);
    }

    public Task<InstallTicket> BeginInstallAsync(CancellationToken cancellationToken) =>
        node.UseAsync("Ticket", writes: false, node.Engine.BeginInstall, cancellationToken);

    public async Task<int> InstallAsync(
        long epoch, InstallTicket ticket, IReadOnlyList<CopiedRow> rows, CancellationToken cancellationToken)
    {
        await node.DawdleAsync(4);
        return await node.UseAsync("Install", writes: true, Install, cancellationToken);

        int Install() => rows.Count(row => node.Engine.Install(epoch, ticket, row));
    }

    public Task WritePositionAsync(Guid peer, long position, CancellationToken cancellationToken) =>
        node.UseAsync("Position", writes: false, () => node.Engine.WritePosition(peer, position), cancellationToken);

    public Task<PurgeState> PurgeAsync(PurgeState? earlier, CancellationToken cancellationToken) =>
        throw new NotSupportedException("The model has no files.");

    protected Task<T> ReadAsync<T>(string what, long epoch, Func<T> read, CancellationToken cancellationToken) =>
        node.UseAsync(
            what,
            writes: false,
            () =>
            {
                Disk.RequireEpoch(epoch);
                return read();
            },
            cancellationToken);
}
