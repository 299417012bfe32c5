using CasPaxos.Coordination;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Delays the next batch until as many events have arrived as the last one had. A producer that awaits each event
/// returns right after its acknowledgement. Without the delay it would just miss the next batch, and each costs a round
/// on all copies. A single producer never waits, because its own event ends the delay.
/// </summary>
/// <remarks>Events may arrive on any thread. The other methods are for the one loop that sends batches.</remarks>
internal sealed class Linger(TimeProvider time)
{
    /// <summary>A longer delay gathers no more, and adds to the latency of independent producers.</summary>
    private static readonly TimeSpan DelayMax = TimeSpan.FromMilliseconds(3);

    private readonly Signal _complete = new(time);
    private long _missing;
    private long _seen;
    private TimeSpan _delay;

    /// <summary>Call it before the events of a batch are acknowledged.</summary>
    /// <param name="events">The events of the batch.</param>
    /// <param name="began">The timestamp at which it was sent. The delay is never longer than the batch took.</param>
    public void Expect(int events, long began)
    {
        var took = time.GetElapsedTime(began);
        (_seen, _delay) = (_complete.Count, took < DelayMax ? took : DelayMax);
        Volatile.Write(ref _missing, events);
    }

    public void Arrive(int events)
    {
        var missing = Interlocked.Add(ref _missing, -events);
        if (missing <= 0 && missing + events > 0)
        {
            _complete.Raise();
        }
    }

    public Task WaitAsync() => Volatile.Read(ref _missing) > 0
        ? _complete.WaitAsync(_seen, _delay, CancellationToken.None)
        : Task.CompletedTask;
}
