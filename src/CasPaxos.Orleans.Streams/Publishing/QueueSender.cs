namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Sends the events of a process to one queue. One request is in flight at a time, which keeps the events in order and
/// batches those that arrive meanwhile.
/// </summary>
/// <remarks>
/// After a split, events still come to the sender of the parent, which passes them on. So none overtakes an earlier
/// one that is waiting here.
/// </remarks>
internal sealed class QueueSender(
    IQueueGrain queue, int number, Func<int, QueueSender> senderOf, TimeSpan timeout, TimeProvider time)
{
    /// <summary>The pauses grow slowly, so that they are still short when a crashed silo's queue is back.</summary>
    private const int AttemptsPerPause = 4;

    /// <summary>The first limit of a request. The queue appends so much in one round.</summary>
    private const int RequestBytesMin = 96 * 1024;

    /// <summary>A message to a silo that dies may get no answer. The queue recognises a repeated request.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Queue<OutgoingEvent> _waiting = [];
    private readonly Guid _id = Guid.NewGuid();
    private readonly Linger _linger = new(time);
    private long _waitingBytes;
    private int _requestBytes = RequestBytesMin;
    private bool _isSending;
    private Guid _session;
    private long _number;
    private int[] _splits = [];

    public Action<Func<Task>> Start { get; init; } = static work => Detached.Run(work);

    private TimeSpan CallTimeout => timeout < Patience ? timeout : Patience;

    public void Send(OutgoingEvent outgoing)
    {
        lock (_gate)
        {
            if (TryPassOn(outgoing))
            {
                return;
            }

            _waiting.Enqueue(outgoing);
            _waitingBytes += outgoing.Record.Length;
            _linger.Arrive(1);
            if (_isSending)
            {
                return;
            }

            _isSending = true;
        }

        Start(SendWaitingAsync);
    }

    private bool TryPassOn(OutgoingEvent outgoing)
    {
        if (SplitRules.FindHeir(outgoing.Stream, number, _splits) is not { } heir)
        {
            return false;
        }

        senderOf(heir).Send(outgoing);
        return true;
    }

    /// <summary>Passes the events of heirs on: the refused ones, then the waiting ones. Returns the former.</summary>
    private HashSet<OutgoingEvent> Follow(int[] splits, List<OutgoingEvent> refused)
    {
        lock (_gate)
        {
            _splits = splits;
            var passed = refused.Where(TryPassOn).ToHashSet();
            for (var count = _waiting.Count; count > 0; count--)
            {
                if (Dequeue() is var outgoing && !TryPassOn(outgoing))
                {
                    _waiting.Enqueue(outgoing);
                    _waitingBytes += outgoing.Record.Length;
                }
            }

            return passed;
        }
    }

    private async Task SendWaitingAsync()
    {
        Exception? failure = null;
        while (TakeBatch(failure) is { Count: > 0 } batch)
        {
            var (bytes, began) = (batch.Sum(static one => (long)one.Record.Length), time.GetTimestamp());
            failure = await SendAsync(batch);

            // Requests grow only while they are quick. On a slow link, a large one would time out again and again.
            var isQuick = failure is null && time.GetElapsedTime(began) < CallTimeout / 10;
            _requestBytes = (int)Math.Clamp(isQuick ? 4 * bytes : 0, RequestBytesMin, QueueLog.BatchBytes);
            await (failure is null && !IsFull() ? _linger.WaitAsync() : Task.CompletedTask);
        }
    }

    private bool IsFull()
    {
        lock (_gate)
        {
            return _waitingBytes >= _requestBytes;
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
                && ((bytes += next.Record.Length) <= _requestBytes || batch.Count == 0))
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
        Exception? cause = null;
        while (true)
        {
            try
            {
                var call = queue.AppendAsync(request);
                call.Ignore();
                var reply = await call.WaitAsync(CallTimeout, time);
                if (reply.Session == request.Session)
                {
                    _linger.Expect(batch.Count, began);
                    Complete(batch, reply, mayBeStored);
                    return null;
                }

                request = request with { Session = _session = reply.Session };
            }
            catch (Exception failure)
            {
                var isFinal = failure is UnauthorizedAccessException or ObjectDisposedException
                    || failure.GetBaseException() is NotSupportedException;
                mayBeStored |= request.Session != Guid.Empty && failure is not UnauthorizedAccessException;
                // A refusal says more than a later call without an answer, for example which team is down.
                cause = failure is not (TimeoutException or OperationCanceledException) ? failure : cause ?? Silence();
                if (isFinal || IsLate(batch[^1]))
                {
                    batch.ForEach(outgoing => outgoing.Fail(cause, mayBeStored));
                    return cause;
                }

                // Early events do not wait for the last. But a request that may have arrived must be repeated as it is.
                batch[..^1].FindAll(IsLate).ForEach(late => late.Fail(cause, mayBeStored));
                if (!mayBeStored && batch.RemoveAll(static one => one.Task.IsCompleted) > 0)
                {
                    request = request with { Records = [.. batch.Select(static one => one.Record)] };
                }

                await Task.Delay(RetryPause.After(++attempts / AttemptsPerPause), time);
            }
        }
    }

    private TimeoutException Silence() => new(
        $"Queue {number} has not answered within PublishTimeout, which is {timeout.TotalSeconds:0.#} s. " +
        "'caspaxos status' shows whether its replicas serve.");

    private bool IsLate(OutgoingEvent outgoing) => time.GetElapsedTime(outgoing.Began) >= timeout;

    private void Complete(List<OutgoingEvent> batch, AppendReply reply, bool mayBeStored)
    {
        batch.ForEach(outgoing => outgoing.MayBeStored |= mayBeStored);
        var passed = reply.Splits is { } splits && splits.Length > _splits.Length ? Follow(splits, batch) : null;
        foreach (var (place, outgoing) in batch.Index().Where(one => passed?.Contains(one.Item) != true))
        {
            if (reply.Refusals?[place] is not { } refusal)
            {
                outgoing.TrySetResult();
            }
            else if (outgoing.MayBeStored)
            {
                outgoing.Fail(refusal, mayBeStored: true); // An earlier activation may have stored it.
            }
            else
            {
                outgoing.TrySetException(refusal);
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

    /// <summary>True if an earlier activation of its queue, or the parent of that, may have stored it.</summary>
    public bool MayBeStored { get; set; }

    public void Fail(Exception failure, bool mayBeStored) =>
        TrySetException(Describe(failure, mayBeStored || MayBeStored));

    private Exception Describe(Exception failure, bool mayBeStored) =>
        failure is UnauthorizedAccessException && !mayBeStored ? failure : new StreamPublishException(
            mayBeStored
                ? $"It is not known whether the event for stream '{stream}' was stored. If you publish it again, " +
                    $"it may be delivered twice. {failure.Message}"
                : $"The event for stream '{stream}' was not stored. {failure.Message}",
            mayBeStored);
}
