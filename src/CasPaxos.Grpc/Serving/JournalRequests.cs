using CasPaxos.Copies;
using CasPaxos.Grpc.Wire;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using Google.Protobuf;

namespace CasPaxos.Grpc.Serving;

/// <summary>Answers a node that catches up with this one, and those who fill or verify its store.</summary>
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

    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static async Task AnswerAsync(
        HostedSlot slot, Install request, ReplyStream reply, CancellationToken cancellationToken)
    {
        WireValues.CheckCount(request.Rows.Count, 0, RegisterPage.Max, "rows to install");
        var (store, answer) = (await FindAsync(slot, request.Incarnation, cancellationToken), new Installed());
        if (request.Passed is { } passed)
        {
            WireValues.CheckCount(request.Rows.Count, 0, 0, "rows beside a position");
            await store.WritePositionAsync(passed.Peer.ToGuid("The peer"), passed.Position, cancellationToken);
        }
        else if (request.Rows.Count == 0)
        {
            var ticket = await store.BeginInstallAsync(cancellationToken);
            answer.Ticket = new Ticket { Opening = ticket.Opening.ToWire(), Erasures = ticket.Erasures };
        }
        else
        {
            answer.Count = await store.InstallAsync(
                request.Epoch, request.Ticket.ToTicket(), [.. request.Rows.Select(ToCopy)], cancellationToken);
        }

        await reply.EndAsync(new Reply { Installed = answer });
    }

    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static async Task CountAsync(
        HostedSlot slot, Scan scan, ReplyStream reply, CancellationToken cancellationToken)
    {
        var request = scan.ToRequest();
        var store = await FindAsync(slot, scan.Incarnation, cancellationToken);
        var (count, next) = await store.CountAsync(request, cancellationToken);
        await reply.EndAsync(
            new Reply { Counted = new Counted { Count = count, Next = next?.ToWire() ?? ByteString.Empty } });
    }

    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static async Task DigestAsync(
        HostedSlot slot, Scan scan, ReplyStream reply, CancellationToken cancellationToken)
    {
        var request = scan.ToRequest();
        var store = await FindAsync(slot, scan.Incarnation, cancellationToken);
        await reply.EndAsync(new Reply { Digest = (await store.DigestAsync(request, cancellationToken)).ToWire() });
    }

    /// <exception cref="MalformedException">The request is invalid.</exception>
    public static async Task AnswerAsync(
        HostedSlot slot, Purge request, ReplyStream reply, CancellationToken cancellationToken)
    {
        var earlier = request.Opening.IsEmpty
            ? null
            : new PurgeState(request.Opening.ToGuid("The opening of a purge"), request.Pass, IsDone: false, "", []);
        var store = await FindAsync(slot, request.Incarnation, cancellationToken);
        var (opening, pass, isDone, progress, setAside, damage) = await store.PurgeAsync(earlier, cancellationToken);
        var purged = new Purged { Opening = opening.ToWire(), Pass = pass, Done = isDone, Progress = progress };
        purged.SetAside.AddRange(setAside);
        purged.Damage = damage ?? "";
        await reply.EndAsync(new Reply { Purged = purged });
    }

    /// <summary>The record has passed through another process, whose memory may have damaged it.</summary>
    private static CopiedRow ToCopy(Row row) =>
        new CopiedRow(row.Key.ToKey(), row.Accepted.ToBallot(), row.Value.Memory) is var copy
        && new ValueChecksum(copy.Key).IsIntact(copy.Value.Span, copy.Accepted)
            ? copy
            : throw new MalformedException("A row to install fails its checksum.");

    private static async Task<IJournaledStore> FindAsync(
        HostedSlot slot, ByteString incarnation, CancellationToken cancellationToken) =>
        (await slot.FindAcceptorAsync(incarnation, cancellationToken) as IJournalSource)?.Journal
        ?? throw new AcceptorUnavailableException("its store has no journal.", mayHaveTakenEffect: false);
}
