using CasPaxos.Acceptors;

namespace CasPaxos.Registers.Acceptors;

/// <summary>
/// Tracks whether a slot answers. After a failure, the slot is not asked for a while, and requests are answered at once
/// as not sent. So a dead database delays no caller.
/// </summary>
internal sealed class SlotAvailability(int slot, RegisterClientOptions options, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly RegisterTelemetry _telemetry = RegisterTelemetry.Of(options.HostEnvironment);
    private int _failuresInARow;
    private long _retryAt;
    private string _reason = "";
    private int _underWay;
    private long _silentSince;
    private long _readAt;
    private long _wroteAt;
    private long _tripTicks; // A lost update does no harm.

    /// <summary>Called when a slot answers again after a failure. Must not throw.</summary>
    public Action? CameBack { get; set; }

    /// <summary>Null if the acceptor knows nothing of its disk.</summary>
    public IDiskAcceptor? Disk { get; init; }

    /// <summary>True if the slot answered its last request, or was never asked.</summary>
    public bool IsWell => Volatile.Read(ref _failuresInARow) == 0;

    /// <summary>True if a batch has waited for unusually long. The slot may be slow or dead.</summary>
    public bool IsOverdue => options.OverdueAfter is { } limit && Volatile.Read(ref _underWay) > 0 && Silence > limit;

    /// <summary>Why the slot did not answer; null if it answers.</summary>
    public string? Problem
    {
        get
        {
            lock (_gate)
            {
                return _failuresInARow > 0 ? Describe(slot, _reason)
                    : IsOverdue ? $"replica {slot}: no answer for {Silence.TotalSeconds:0.#} s"
                    : null;
            }
        }
    }

    /// <summary>True if the slot answers, or if the pause after its last failure is over.</summary>
    public bool MayBeAsked
    {
        get
        {
            lock (_gate)
            {
                return _failuresInARow == 0 || time.GetTimestamp() >= _retryAt;
            }
        }
    }

    /// <summary>
    /// The shortest time that a vote has ever taken; zero before the first. It shows the distance. A recent minimum
    /// would rise with the load, and smaller batches would then add to that load.
    /// </summary>
    public TimeSpan Trip => new(Volatile.Read(ref _tripTicks));

    private TimeSpan Silence => time.GetElapsedTime(Volatile.Read(ref _silentSince));

    /// <summary>True for a reply that can count towards a quorum.</summary>
    public static bool IsVote(AcceptorReply reply) =>
        reply is AcceptorReply.Accepted or AcceptorReply.Promised or AcceptorReply.Report or AcceptorReply.Summary;

    /// <summary>Returns the timestamp of the latest vote of the slot; 0 if there was none.</summary>
    /// <param name="forWrites">True to ignore reads, which a slot with a full disk still answers.</param>
    public long VotedAt(bool forWrites) =>
        Math.Max(Volatile.Read(ref _wroteAt), forWrites ? 0 : Volatile.Read(ref _readAt));

    /// <summary>Call it before a batch is sent.</summary>
    public void Sending()
    {
        if (Volatile.Read(ref _underWay) == 0)
        {
            Volatile.Write(ref _silentSince, time.GetTimestamp());
        }

        Interlocked.Increment(ref _underWay);
    }

    /// <summary>Call it when a batch has ended.</summary>
    /// <param name="replies">Its replies; empty if it has failed.</param>
    /// <param name="took">How long it has taken.</param>
    public void Ended(IReadOnlyList<AcceptorReply> replies, TimeSpan took)
    {
        var now = time.GetTimestamp();
        Volatile.Write(ref _silentSince, now);
        Interlocked.Decrement(ref _underWay);
        var vote = replies.FirstOrDefault(IsVote);
        if (vote is not null && (Trip == TimeSpan.Zero || took < Trip))
        {
            Volatile.Write(ref _tripTicks, Math.Max(1, took.Ticks));
        }

        switch (vote)
        {
            case AcceptorReply.Report or AcceptorReply.Summary { IsPromise: false }:
                Volatile.Write(ref _readAt, now);
                break;
            case not null:
                Volatile.Write(ref _wroteAt, now);
                break;
        }
    }

    /// <summary>
    /// Returns why the slot must not be asked now; null if it may be asked. While it is down, one caller at a time may
    /// probe it.
    /// </summary>
    public string? Refuse()
    {
        if (IsWell)
        {
            return null;
        }

        lock (_gate)
        {
            if (_failuresInARow == 0)
            {
                return null;
            }

            var now = time.GetTimestamp();
            if (now < _retryAt)
            {
                return _reason;
            }

            _retryAt = now + Ticks(options.ReprobeMax); // This caller probes. The next one waits.
            return null;
        }
    }

    /// <summary>Names the replica of a failure once. The reasons of remote acceptors begin with it already.</summary>
    public static string Describe(int slot, string reason)
    {
        var name = $"replica {slot}: ";
        return reason.StartsWith(name, StringComparison.OrdinalIgnoreCase) ? reason : name + reason;
    }

    public void Answered()
    {
        if (IsWell)
        {
            return;
        }

        lock (_gate)
        {
            if (_failuresInARow == 0)
            {
                return;
            }

            _telemetry.Reachable(slot, options.Hop, reachable: true);
            _failuresInARow = 0;
        }

        CameBack?.Invoke();
    }

    public void Failed(string reason)
    {
        lock (_gate)
        {
            if (_failuresInARow == 0)
            {
                _telemetry.Reachable(slot, options.Hop, reachable: false);
            }

            _failuresInARow = Math.Min(_failuresInARow + 1, 20);
            _reason = reason;
            var pause = Math.Min(
                Ticks(options.ReprobeMax), Ticks(options.ReprobeBase) << (_failuresInARow - 1));
            _retryAt = time.GetTimestamp() + pause;
        }
    }

    private long Ticks(TimeSpan span) => (long)(span.TotalSeconds * time.TimestampFrequency);
}
