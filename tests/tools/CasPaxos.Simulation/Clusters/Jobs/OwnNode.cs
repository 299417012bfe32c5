using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A node, as its own process sees it. The model leaves the network between the two in place.</summary>
internal sealed class OwnNode(NodeAcceptor node) : NodeJournal(node), IFollowingStore, IAcceptor, IJournalSource
{
    public IJournaledStore Journal => this;

    public Task<SlotStatus> StatusAsync(CancellationToken cancellationToken) =>
        ((IJournalSource)Node).StatusAsync(cancellationToken);

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
        Node.AskAsync(batch, cancellationToken);

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        ((IAcceptor)Node).ScanAsync(request, cancellationToken);

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        Node.ConfigureAsync(configuration, cancellationToken);

    /// <summary>The model remembers no commits, so each row is looked up.</summary>
    public Task<List<CopiedRow>> ExceptCommittedAsync(
        long epoch, List<CopiedRow> rows, CancellationToken cancellationToken) => Task.FromResult(rows);

    public Task<long?> ReadPositionAsync(Guid peer, CancellationToken cancellationToken) => Node.UseAsync<long?>(
        "Stored position",
        writes: false,
        () => Disk.Journal.Positions.TryGetValue(peer, out var position) ? position : null,
        cancellationToken);
}
