using CasPaxos.Acceptors;
using CasPaxos.Coordination.Watches;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>
/// The store of an acceptor grain. If it has no group commit of its own, a queue combines the batches of all silos.
/// </summary>
internal sealed class ServedStore
{
    private readonly UnqueuedStore? _unqueued;
    private readonly AcceptorQueue? _queue;

    public ServedStore(int slot, OpenedSlot store, RegisterClientOptions limits)
    {
        Store = store;
        _unqueued = store.HasGroupCommit ? new(slot, store.Acceptor, limits) : null;
        _queue = store.HasGroupCommit ? null : new(slot, store.Acceptor, limits, TimeProvider.System);
    }

    public OpenedSlot Store { get; }

    public bool IsCold => Store.Acceptor is IDiskAcceptor { IsCold: true };

    public bool IsLocked => Store.Acceptor is IDiskAcceptor { IsLocked: true };

    public TimeSpan ScanDebt => IDiskAcceptor.DebtOf(Store.Acceptor);

    public NoticeBoard Notices { get; } = new(TimeProvider.System);

    /// <summary>Returns one reply for each call, in the same order. Safe for concurrent use.</summary>
    public async Task<AcceptorReply[]> AskAsync(IReadOnlyList<AcceptorCall> calls)
    {
        if (calls.Count == 0)
        {
            return [];
        }

        // It stays on the grain's scheduler. To leave it and to come back would cost two changes of threads.
        var replies = await (_unqueued?.AskAsync(calls) ?? EnqueueAsync(_queue!, calls));
        Notices.Post(calls, replies);
        return replies;
    }

    /// <inheritdoc cref="AcceptorQueue.Close"/>
    public void Close() => _queue?.Close();

    private static Task<AcceptorReply[]> EnqueueAsync(AcceptorQueue queue, IReadOnlyList<AcceptorCall> calls)
    {
        var replies = new Replies(calls.Count);
        var now = TimeProvider.System.GetUtcNow();
        using var together = BatchScope.Begin();
        for (var i = 0; i < calls.Count; i++)
        {
            // Implausible calls stay out of the queue, where they would share a statement with the calls of others.
            if (Acceptor.FindImplausible(calls[i].Request, now) is { } problem)
            {
                replies.Receive(slot: 0, attempt: i, new AcceptorReply.Denied(problem));
                continue;
            }

            queue.Enqueue(calls[i].Key, calls[i].Request, attempt: i, replies);
        }

        return replies.Task;
    }

    private sealed class Replies(int count)
        : TaskCompletionSource<AcceptorReply[]>(TaskCreationOptions.RunContinuationsAsynchronously), IReplyTarget
    {
        private readonly AcceptorReply[] _replies = new AcceptorReply[count];
        private int _missing = count;

        public void Receive(int slot, long attempt, AcceptorReply reply)
        {
            _replies[attempt] = reply;
            if (Interlocked.Decrement(ref _missing) == 0)
            {
                SetResult(_replies);
            }
        }
    }
}
