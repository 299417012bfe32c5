using CasPaxos.Cuts;
using CasPaxos.Grpc.Sessions;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using Kind = CasPaxos.Grpc.Wire.SnapshotStep.Types.Kind;

namespace CasPaxos.Grpc;

/// <summary>The snapshots of the store on another node.</summary>
/// <param name="peer">The node.</param>
/// <param name="slot">The slot, for messages.</param>
/// <param name="incarnation">The incarnation that its store must have.</param>
/// <param name="timeout">The longest wait for an answer.</param>
internal sealed class GrpcSnapshots(Peer peer, int slot, Guid incarnation, TimeSpan timeout) : INodeSnapshots
{
    public IJournaledStore Journal => new GrpcJournal(peer, slot, incarnation, timeout);

    public Task<Guid> OpenAsync(long epoch, CancellationToken cancellationToken) => AskAsync(
        new SnapshotStep { Kind = Kind.Open, Epoch = epoch },
        static replies => StateOf(replies).Id.ToGuid("The id of a snapshot"),
        cancellationToken);

    public Task HoldAsync(Guid snapshot, TimeSpan limit, CancellationToken cancellationToken) => AskAsync(
        new SnapshotStep
        {
            Kind = Kind.Hold,
            Id = snapshot.ToWire(),
            HoldMilliseconds = (int)Math.Min(limit.TotalMilliseconds, Hold.LimitMax.TotalMilliseconds),
        },
        StateOf,
        cancellationToken);

    public Task<bool> ReleaseAsync(Guid snapshot, CancellationToken cancellationToken) => AskAsync(
        new SnapshotStep { Kind = Kind.Release, Id = snapshot.ToWire() },
        static replies => StateOf(replies).Kept,
        cancellationToken);

    public Task<CutPage> ReadAsync(Guid snapshot, RegisterKey? after, int limit, CancellationToken cancellationToken)
    {
        var step = new SnapshotStep { Kind = Kind.Read, Id = snapshot.ToWire(), Limit = limit };
        step.After = after?.ToWire() ?? step.After;
        return AskAsync(
            step,
            static replies => new CutPage(
                RowsOf(replies),
                replies[^1].Rows?.Complete ?? throw new MalformedException("The node did not return rows.")),
            cancellationToken);
    }

    public Task<IReadOnlyList<CutRow>> ReadKeysAsync(
        Guid snapshot, IReadOnlyList<RegisterKey> keys, CancellationToken cancellationToken) =>
        AskAsync<IReadOnlyList<CutRow>>(
            new SnapshotStep
            {
                Kind = Kind.ReadKeys,
                Id = snapshot.ToWire(),
                Keys = { keys.Select(static key => key.ToWire()) },
            },
            replies => RowsOf(replies) is [_, ..] rows
                && rows.Select(static row => row.Key).SequenceEqual(keys.Take(rows.Count))
                    ? rows
                    : throw new MalformedException("The node did not return the rows that were asked for."),
            cancellationToken);

    public Task DropAsync(Guid snapshot, CancellationToken cancellationToken) =>
        AskAsync(new SnapshotStep { Kind = Kind.Drop, Id = snapshot.ToWire() }, StateOf, cancellationToken);

    private static List<CutRow> RowsOf(IReadOnlyList<Reply> replies) =>
        WireRows.Join(replies).ConvertAll(static row => new CutRow(row.Key, row.AcceptedBallot, row.Value));

    private static SnapshotState StateOf(IReadOnlyList<Reply> replies) =>
        replies[0].Snapshot ?? throw new MalformedException("The node did not return the state of its snapshot.");

    private async Task<T> AskAsync<T>(
        SnapshotStep step, Func<IReadOnlyList<Reply>, T> read, CancellationToken cancellationToken)
    {
        step.Incarnation = incarnation.ToWire();
        try
        {
            return read(await peer.AskAsync(new Request { Snapshot = step }, timeout, cancellationToken));
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or MalformedException)
        {
            throw new AcceptorUnavailableException(
                $"Replica {slot}, {failure.Message}", mayHaveTakenEffect: true, failure);
        }
    }
}
