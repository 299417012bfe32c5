using CasPaxos.Acceptors;
using CasPaxos.Grpc.Sessions;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Grpc.Serving;

/// <summary>Writes the answer to one request. A long answer is split into several replies.</summary>
internal sealed class ReplyStream(ulong id, Conversation conversation, int frameBytesMax, CancellationToken end)
{
    /// <summary>
    /// The approximate maximum size of one reply. It is limited so that a long answer does not block other answers.
    /// </summary>
    private int PartBytes => Math.Min(1024 * 1024, frameBytesMax / 2);

    /// <summary>The store whose disk the replies describe; null for none.</summary>
    public IDiskAcceptor? Disk { get; set; }

    /// <summary>Writes one reply.</summary>
    public async Task EndAsync(Reply reply)
    {
        reply.Id = id;
        if (Disk is { IsCold: true } disk)
        {
            (reply.Cold, reply.ScanDebtMilliseconds) = (true, (int)disk.ScanDebt.TotalMilliseconds);
        }

        await conversation.Turn.WaitAsync(end);
        await conversation.WriteAsync(reply);
    }

    /// <summary>Writes the answers to a batch.</summary>
    public Task EndAsync(IReadOnlyList<AcceptorReply> replies) => EndAsync(
        replies,
        reply => OrTooLong(reply.ToWire()),
        answer => answer.Value.Length,
        static part => new Reply { Answers = new Answers { Answers_ = { part } } });

    /// <summary>Writes a page of rows.</summary>
    /// <param name="page">The page.</param>
    /// <param name="inPieces">True if the client can join the pieces of a long value.</param>
    public Task EndAsync(ScanPage page, bool inPieces) => CanPack(page) ? EndPackedAsync(page) : EndAsync(
        [.. page.Rows.SelectMany(row => WireRows.Split(row, inPieces ? PartBytes : int.MaxValue))],
        static (Row row) => row,
        static row => row.Key.Length + row.Value.Length,
        part => ToReply(page, new Rows { Rows_ = { part } }));

    /// <summary>Writes a list of items, in as many replies as necessary.</summary>
    /// <param name="items">All items of the answer.</param>
    /// <param name="toWire">Converts an item to its message.</param>
    /// <param name="bytesOf">Returns the size of the key and the value in a message.</param>
    /// <param name="toReply">Makes a reply from some of the messages.</param>
    public async Task EndAsync<T, TMessage>(
        IReadOnlyList<T> items,
        Func<T, TMessage> toWire,
        Func<TMessage, int> bytesOf,
        Func<List<TMessage>, Reply> toReply)
    {
        var part = new List<TMessage>(items.Count);
        var bytes = 0L;
        foreach (var item in items)
        {
            var message = toWire(item);
            var size = bytesOf(message) + WireCalls.CallBytesMax;
            if (part.Count > 0 && bytes + size > PartBytes)
            {
                var reply = toReply(part);
                reply.More = true;
                await EndAsync(reply);
                part = [];
                bytes = 0;
            }

            part.Add(message);
            bytes += size;
        }

        await EndAsync(toReply(part));
    }

    private static Reply ToReply(ScanPage page, Rows part, bool hasMore = false)
    {
        (part.Complete, part.Sparse) = (page.Complete, page.IsSparse);
        (part.Floor, part.VersionFloor) = (page.Floors.Ballot.ToWire(), page.Floors.Version);
        return new Reply { Rows = part, More = hasMore };
    }

    private bool CanPack(ScanPage page) => conversation.TakesPackedRows && PartBytes >= PackedRows.BytesMax
        && page.Rows.All(static row => row.Value.Length <= PackedRows.ValueBytesMax);

    private async Task EndPackedAsync(ScanPage page)
    {
        var (part, next) = (PackedRows.NewBuffer(page.Rows), 0);
        do
        {
            part.ResetWrittenCount();
            while (next < page.Rows.Count && PackedRows.TryWrite(page.Rows[next], part))
            {
                next++;
            }

            await EndAsync(ToReply(page, new Rows { Packed = part.WrittenMemory.ToWire() }, next < page.Rows.Count));
        }
        while (next < page.Rows.Count);
    }

    /// <summary>
    /// Replaces an answer that is too long by a failure. Otherwise the client would refuse the message, and the session
    /// would end.
    /// </summary>
    private Answer OrTooLong(Answer answer) => answer.Value.Length + WireCalls.CallBytesMax <= frameBytesMax
        ? answer
        : new Answer
        {
            Kind = Answer.Types.Kind.Failed,
            Reason = $"the value has {answer.Value.Length} bytes, but a message can have at most {frameBytesMax}.",
            MayHaveTakenEffect = true,
        };
}
