using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Erasing;

/// <summary>
/// One pass over the rows that hold only a promise. A row is erased if the previous pass saw the same promise. In the
/// same statement, the database's ballot floor takes over the promise, which therefore stays in force. So erasing such
/// a row is safe at any time and at a single slot, whatever the other slots hold. Rows that a proposer is working on
/// are kept for another reason: the floor would rise for all registers of the database.
/// </summary>
internal sealed class PromiseSweep
{
    private readonly SweepObservations<(int Slot, RegisterKey Key), Ballot> _memory;
    private readonly List<(int Slot, ScannedRow Row)> _old = [];
    private readonly long _counterMax;

    /// <param name="before">The previous pass; null for the first one.</param>
    /// <param name="counterMax">See <see cref="Ballot.CounterLimit"/>.</param>
    public PromiseSweep(PromiseSweep? before, long counterMax)
    {
        _memory = new(before?._memory);
        _counterMax = counterMax;
    }

    /// <summary>Why an acceptor refused the sweep; null if none did.</summary>
    public string? Denied { get; private set; }

    /// <summary>Adds the rows of a register for which no answering slot has accepted anything.</summary>
    public void Add(IEnumerable<(int Slot, ScannedRow Row)> rows)
    {
        foreach (var (slot, row) in rows)
        {
            if (row.Promised.Counter > _counterMax)
            {
                // Damaged: no acceptor gave such a promise. The floor would apply it to all registers of the database.
                continue;
            }

            if (_memory.Knew((slot, row.Key), row.Promised))
            {
                _old.Add((slot, row));
            }
            else
            {
                Remember(slot, row);
            }
        }
    }

    /// <summary>Erases the old rows. Rows that could not be erased are remembered for the next pass.</summary>
    /// <returns>How many rows were erased.</returns>
    public async Task<int> SendAsync(
        long epoch,
        Func<int, RegisterKey, AcceptorQueue?> queueOf,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken cancellationToken)
    {
        var replies = new Replies(_old.Count);
        var request = new AcceptorRequest.Erase(epoch, Ballot.Zero, Version: 0);
        for (var i = 0; i < _old.Count; i++)
        {
            var (slot, row) = _old[i];
            if (queueOf(slot, row.Key) is { } queue)
            {
                queue.Enqueue(row.Key, request, attempt: i, replies);
            }
            else
            {
                replies.Receive(slot, attempt: i, new AcceptorReply.Kept(Ballot.Zero)); // The slot has left.
            }
        }

        var swept = 0;
        var answers = await replies.WaitAsync(timeout, time, cancellationToken);
        for (var i = 0; i < _old.Count; i++)
        {
            switch (answers[i])
            {
                case AcceptorReply.Erased:
                    swept++;
                    break;
                case AcceptorReply.Kept: // It has accepted a ballot since.
                    break;
                case AcceptorReply.Denied denied:
                    Denied = denied.Reason;
                    goto default;
                default:
                    Remember(_old[i].Slot, _old[i].Row);
                    break;
            }
        }

        _old.Clear();
        return swept;
    }

    private void Remember(int slot, ScannedRow row) => _memory.Remember((slot, row.Key), row.Promised);

    /// <summary>Collects the replies to a number of requests.</summary>
    private sealed class Replies(int count) : IReplyTarget
    {
        private readonly Lock _gate = new();
        private readonly AcceptorReply?[] _replies = new AcceptorReply?[count];
        private readonly TaskCompletionSource _complete = new(Surroundings.AsynchronousContinuations);
        private int _missing = count;

        public void Receive(int slot, long attempt, AcceptorReply reply)
        {
            lock (_gate)
            {
                _replies[attempt] = reply;
                if (--_missing == 0)
                {
                    _complete.SetResult();
                }
            }
        }

        /// <summary>Returns the replies; null for each one that did not arrive in time.</summary>
        public async Task<AcceptorReply?[]> WaitAsync(
            TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
        {
            if (_replies.Length > 0)
            {
                try
                {
                    await _complete.Task.WaitAsync(timeout, time, cancellationToken);
                }
                catch (TimeoutException)
                {
                    // A slot did not answer in time. If it erases rows later, that does no harm.
                }
            }

            lock (_gate)
            {
                return [.. _replies];
            }
        }
    }
}
