namespace CasPaxos.Registers.Proposers;

/// <summary>
/// Tells a lasting overload from a burst, and from a surge that can still be served (rule 24). It does not ask for a
/// steady load, because Orleans' placement sends most activations to one silo for seconds, and then to another.
/// </summary>
/// <remarks>It has no clock, and is not safe for concurrent use.</remarks>
internal sealed class OverloadRule
{
    /// <summary>The queue must have been behind for so long.</summary>
    private static readonly TimeSpan BehindMin = TimeSpan.FromSeconds(14);

    /// <summary>A database that serves its callers in order would still answer all of a shorter backlog.</summary>
    private static readonly TimeSpan BacklogMax = Deadline.BusyMax;

    private TimeSpan _keptUpAt;
    private int _backlogMin = int.MaxValue; // Since then.
    private long _served; // Since then.

    /// <summary>Once it is true, it stays so until the queue has caught up.</summary>
    public bool IsOverloaded { get; private set; }

    /// <summary>An attempt of the backlog has got its turn.</summary>
    public void OnServed() => _served++;

    /// <summary>
    /// The time of a late activation has ended before its turn, so a call has failed already. This shows a mild
    /// overload, whose backlog stays short because the calls in it time out.
    /// </summary>
    public void OnExpired() => IsOverloaded = true;

    /// <param name="now">The time.</param>
    /// <param name="stands">True while the ordinary line stands.</param>
    /// <param name="hasLate">True while an activation is late. Without a quorum, calls end before that.</param>
    /// <param name="backlog">The number of attempts that wait.</param>
    public void Review(TimeSpan now, bool stands, bool hasLate, int backlog)
    {
        if (!stands && !hasLate)
        {
            (_keptUpAt, _backlogMin, _served, IsOverloaded) = (now, int.MaxValue, 0, false);
            return;
        }

        // The calls of one burst keep the queue behind if each activates further grains. But it does not grow then.
        _backlogMin = Math.Min(_backlogMin, backlog);
        var behind = now - _keptUpAt;
        IsOverloaded |= hasLate && behind >= BehindMin && backlog > 1.5 * _backlogMin
            && backlog > _served * (BacklogMax / behind);
    }
}
