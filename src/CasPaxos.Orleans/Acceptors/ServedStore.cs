using CasPaxos.Acceptors;
using CasPaxos.Coordination.Watches;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Acceptors;

/// <summary>The store of an acceptor grain, and the queue that combines the batches of all silos.</summary>
internal sealed record ServedStore(OpenedSlot Store, AcceptorQueue Queue)
{
    public NoticeBoard Notices { get; } = new(TimeProvider.System);

    /// <summary>Returns one reply for each call, in the same order. Safe for concurrent use.</summary>
    public Task<AcceptorReply[]> AskAsync(IReadOnlyList<AcceptorCall> calls)
    {
        var replies = new Replies(calls, Notices);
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

            Queue.Enqueue(calls[i].Key, calls[i].Request, attempt: i, replies);
        }

        return calls.Count == 0 ? Task.FromResult<AcceptorReply[]>([]) : replies.Task;
    }

    private sealed class Replies(IReadOnlyList<AcceptorCall> calls, NoticeBoard notices)
        : TaskCompletionSource<AcceptorReply[]>(TaskCreationOptions.RunContinuationsAsynchronously), IReplyTarget
    {
        private readonly AcceptorReply[] _replies = new AcceptorReply[calls.Count];
        private int _missing = calls.Count;

        public void Receive(int slot, long attempt, AcceptorReply reply)
        {
            _replies[attempt] = reply;
            if (Interlocked.Decrement(ref _missing) == 0)
            {
                notices.Post(calls, _replies);
                SetResult(_replies);
            }
        }
    }
}
