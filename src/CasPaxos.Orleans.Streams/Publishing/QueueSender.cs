namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Sends the events of a process to one queue. One request is in flight at a time, which keeps the events in order and
/// batches those that arrive meanwhile.
/// </summary>
internal sealed class QueueSender(IQueueGrain queue, TimeSpan timeout, TimeProvider time)
{
    /// <summary>A message to a silo that dies may get no answer. The queue recognises a repeated request.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Queue<OutgoingEvent> _waiting = [];
    private readonly Guid _id = Guid.NewGuid();
    private readonly Linger _linger = new(time);
    private long _waitingBytes;
    private bool _isSending;
    private Guid _session;
    private long _number;

    public void Send(OutgoingEvent outgoing)
    {
        lock (_gate)
        {
            _waiting.Enqueue(outgoing);
            _waitingBytes += outgoing.Record.Length;
            _linger.Arrive(1);
            if (_isSending)
            {
                return;
            }

            _isSending = true;
        }

        Detached.Run(SendWaitingAsync);
    }

    private async Task SendWaitingAsync()
    {
        Exception? failure = null;
        while (TakeBatch(failure) is { Count: > 0 } batch)
        {
            failure = await SendAsync(batch);
            await (failure is null && !IsFull() ? _linger.WaitAsync() : Task.CompletedTask);
        }
    }

    private bool IsFull()
    {
        lock (_gate)
        {
            return _waitingBytes >= QueueLog.BatchBytes;
        }
    }

    private OutgoingEvent Dequeue()
    {
        var outgoing = _waiting.Dequeue();
        _waitingBytes -= outgoing.Record.Length;
        return outgoing;
    }

    /// <summary>Takes the next events. After a failure, those that have waited too long fail with it.</summary>
    private List<OutgoingEvent> TakeBatch(Exception? failure)
    {
        var (batch, bytes) = (new List<OutgoingEvent>(), 0);
        lock (_gate)
        {
            while (failure is not null && _waiting.TryPeek(out var late) && IsLate(late))
            {
                Dequeue().Fail(failure, mayBeStored: false);
            }

            while (_waiting.TryPeek(out var next)
                && ((bytes += next.Record.Length) <= QueueLog.BatchBytes || batch.Count == 0))
            {
                batch.Add(Dequeue());
            }

            _isSending = batch.Count > 0;
        }

        return batch;
    }

    /// <summary>Completes the events. Returns why the queue could not be reached; null if it has answered.</summary>
    private async Task<Exception?> SendAsync(List<OutgoingEvent> batch)
    {
        var request = new AppendRequest(_session, _id, ++_number, [.. batch.Select(static one => one.Record)]);
        var (mayBeStored, attempts, began) = (false, 0, time.GetTimestamp());
        while (true)
        {
            try
            {
                var call = queue.AppendAsync(request);
                call.Ignore();
                var reply = await call.WaitAsync(timeout < Patience ? timeout : Patience, time);
                if (reply.Session == request.Session)
                {
                    _linger.Expect(batch.Count, began);
                    Complete(batch, reply.Refusals, mayBeStored);
                    return null;
                }

                request = request with { Session = _session = reply.Session };
            }
            catch (Exception failure)
            {
                var isFinal = failure is UnauthorizedAccessException or ObjectDisposedException;
                mayBeStored |= request.Session != Guid.Empty && failure is not UnauthorizedAccessException;
                if (isFinal || IsLate(batch[^1]))
                {
                    batch.ForEach(outgoing => outgoing.Fail(failure, mayBeStored));
                    return failure;
                }

                await Task.Delay(Detached.Pause(++attempts), time);
            }
        }
    }

    private bool IsLate(OutgoingEvent outgoing) => time.GetElapsedTime(outgoing.Began) >= timeout;

    private static void Complete(List<OutgoingEvent> batch, Exception?[]? refusals, bool mayBeStored)
    {
        foreach (var (place, outgoing) in batch.Index())
        {
            if (refusals?[place] is not { } refusal)
            {
                outgoing.SetResult();
            }
            else if (mayBeStored)
            {
                outgoing.Fail(refusal, mayBeStored); // An earlier activation may have stored it.
            }
            else
            {
                outgoing.SetException(refusal);
            }
        }
    }
}

/// <summary>An event that waits for its acknowledgement.</summary>
internal sealed class OutgoingEvent(StreamId stream, byte[] record, long began)
    : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public StreamId Stream => stream;

    public byte[] Record => record;

    public long Began => began;

    public void Fail(Exception failure, bool mayBeStored) => SetException(
        failure is UnauthorizedAccessException && !mayBeStored ? failure : new StreamPublishException(
            mayBeStored
                ? $"It is not known whether the event for stream '{stream}' was stored. If you publish it again, " +
                    $"it may be delivered twice. {failure.Message}"
                : $"The event for stream '{stream}' was not stored. {failure.Message}",
            mayBeStored));
}
