using CasPaxos.Copies;
using CasPaxos.Grpc.Sessions;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Grpc;

/// <summary>The journal of the store on another node.</summary>
/// <param name="peer">The node.</param>
/// <param name="slot">The slot, for messages.</param>
/// <param name="incarnation">The incarnation that its store must have.</param>
/// <param name="timeout">The longest wait for an answer.</param>
internal sealed class GrpcJournal(Peer peer, int slot, Guid incarnation, TimeSpan timeout) : IJournaledStore
{
    public Task<JournalPage> ReadChangesAsync(long epoch, long? position, CancellationToken cancellationToken)
    {
        var request = new ReadJournal { Incarnation = incarnation.ToWire(), Epoch = epoch };
        if (position is { } known)
        {
            request.Position = known;
        }

        return AskAsync(new Request { ReadJournal = request }, ToPage, cancellationToken);
    }

    public Task<IReadOnlyList<CopiedRow>> ReadRowsAsync(
        long epoch, IReadOnlyList<RegisterKey> keys, bool withValues, CancellationToken cancellationToken)
    {
        var request = new ReadRows { Incarnation = incarnation.ToWire(), Epoch = epoch, WithValues = withValues };
        request.Keys.AddRange(keys.Select(static key => key.ToWire()));
        return AskAsync<IReadOnlyList<CopiedRow>>(
            new Request { ReadRows = request },
            replies => WireRows.Join(replies) is [_, ..] rows
                && rows.Select(static row => row.Key).SequenceEqual(keys.Take(rows.Count))
                    ? rows.ConvertAll(static row => new CopiedRow(row.Key, row.AcceptedBallot, row.Value))
                    : throw new MalformedException("The node did not return the rows that were asked for."),
            cancellationToken);
    }

    private static JournalPage ToPage(IReadOnlyList<Reply> replies)
    {
        var last = replies[^1].Changes ?? throw new MalformedException("The node did not return its changes.");
        var changes = replies.SelectMany(static reply => reply.Changes?.Rows ?? [])
            .Select(static row => new CopiedRow(row.Key.ToKey(), row.Accepted.ToBallot()));
        return new JournalPage(last.Unknown ? null : [.. changes], last.Next, last.Left);
    }

    private async Task<T> AskAsync<T>(
        Request request, Func<IReadOnlyList<Reply>, T> read, CancellationToken cancellationToken)
    {
        try
        {
            return read(await peer.AskAsync(request, timeout, cancellationToken));
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or MalformedException)
        {
            throw new AcceptorUnavailableException(
                $"Slot {slot}, {failure.Message}", mayHaveTakenEffect: false, failure.InnerException);
        }
    }
}
