using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using Google.Protobuf;

namespace CasPaxos.Grpc.Serving;

/// <summary>Answers a node that catches up with this one.</summary>
internal static class JournalRequests
{
    public static async Task AnswerAsync(
        HostedSlot slot, ReadJournal request, ReplyStream reply, CancellationToken cancellationToken)
    {
        var store = await FindAsync(slot, request.Incarnation, cancellationToken);
        var page = await store.ReadChangesAsync(
            request.Epoch, request.HasPosition ? request.Position : null, cancellationToken);
        await reply.EndAsync(
            page.Changes ?? [],
            static change => new Row { Key = change.Key.ToWire(), Accepted = change.Accepted.ToWire() },
            static row => row.Key.Length,
            part => new Reply
            {
                Changes = new() { Rows = { part }, Unknown = page.Changes is null, Next = page.Next, Left = page.Left },
            });
    }

    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static async Task AnswerAsync(
        HostedSlot slot, ReadRows request, ReplyStream reply, CancellationToken cancellationToken)
    {
        WireValues.CheckCount(request.Keys.Count, 1, JournalPage.KeysMax, "keys asked for");
        List<RegisterKey> keys = [.. request.Keys.Select(static key => key.ToKey())];
        var store = await FindAsync(slot, request.Incarnation, cancellationToken);
        var rows = await store.ReadRowsAsync(request.Epoch, keys, request.WithValues, cancellationToken);
        var scanned = rows.Select(static row => new ScannedRow(row.Key, row.Accepted, row.Value, default));
        await reply.EndAsync(new ScanPage([.. scanned], Complete: rows.Count == keys.Count), inPieces: true);
    }

    private static async Task<IJournaledStore> FindAsync(
        HostedSlot slot, ByteString incarnation, CancellationToken cancellationToken) =>
        (await slot.FindAcceptorAsync(incarnation, cancellationToken) as IJournalSource)?.Journal
        ?? throw new AcceptorUnavailableException("its store has no journal.", mayHaveTakenEffect: false);
}
