namespace CasPaxos.Proposers;

/// <summary>
/// Computes how long a proposer waits for the replies of a phase, and between two attempts. Both times grow with each
/// failed attempt. A successful attempt resets them.
/// </summary>
internal sealed class Backoff(ProposerSettings settings, Random random)
{
    private int _failures; // Consecutive failed attempts.
    private int _timeouts; // Consecutive attempts that timed out without a refusal.

    /// <summary>True if the last attempt failed.</summary>
    public bool FollowsFailure => _failures > 0;

    /// <summary>
    /// How long attempts take at present; zero if this is not known. Proposers in conflict need pauses of this order.
    /// If the pauses are much shorter, the next attempts overlap again, and none of them ends (trap T-P13).
    /// </summary>
    public TimeSpan AttemptDuration { get; set; }

    /// <summary>The round trip to the nearest quorum; zero if it is near or not known.</summary>
    public TimeSpan Distance { get; set; }

    /// <summary>The longest wait for the quorum of a phase.</summary>
    public TimeSpan PhaseTimeout => settings.PhaseTimeout * (1 << Math.Min(_timeouts, 3));

    /// <summary>Call it after a successful attempt.</summary>
    public void Reset() => _failures = _timeouts = 0;

    /// <summary>Call it after a phase that timed out without a refusal.</summary>
    public void AddTimeout() => _timeouts++;

    /// <summary>Call it after a failed attempt.</summary>
    /// <param name="isConflict">True if another proposer had a higher ballot.</param>
    /// <param name="isInDoubt">True if a waiting operation may already be applied.</param>
    /// <returns>
    /// The delay before the next attempt; null for none. It is random, so that proposers in conflict do not collide
    /// again.
    /// </returns>
    public TimeSpan? AddFailure(bool isConflict, bool isInDoubt)
    {
        _failures++;
        if (isConflict && _failures <= settings.BackoffThreshold)
        {
            return null;
        }

        // The limit is for attempts that timed out. They say nothing about the duration of a conflict.
        var attempt = isConflict ? Math.Min(AttemptDuration.Ticks, settings.PhaseTimeout.Ticks / 4) : 0;
        if (isConflict)
        {
            // The rival needs two undisturbed round trips. Between regions, that is more than the limit.
            attempt = Math.Max(attempt, 2 * Distance.Ticks);
        }

        var first = Math.Max(settings.BackoffBase.Ticks, attempt / 2);
        var doublings = Math.Clamp(_failures - 1 - settings.BackoffThreshold, 0, 20);
        var longest = Math.Min(Math.Max(settings.BackoffMax.Ticks, 2 * attempt), first << doublings);
        if (isConflict && isInDoubt)
        {
            // Each change by others moves the operation's id closer to the end of the record's list.
            longest = Math.Min(longest, 4 * first);
        }

        return TimeSpan.FromTicks(1 + random.NextInt64(longest));
    }
}
