namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What an activation may save.</summary>
internal enum SavePermit
{
    /// <summary>No snapshot, and so no trim.</summary>
    Nothing,

    /// <summary>A cache that no other build uses.</summary>
    PrivateCache,

    /// <summary>The snapshot and the trim that are due.</summary>
    Everything,
}

/// <summary>Only code that has understood a journal may trim it or replace its snapshot (rule 51). Pure.</summary>
internal static class HoldRules
{
    /// <param name="holds">What the build has not understood, and the application has not accepted.</param>
    /// <param name="keepsAllEvents">True if the journal is not trimmed, and no setting asks for that.</param>
    public static SavePermit Decide(IReadOnlyCollection<TrimHold> holds, bool keepsAllEvents)
    {
        if (!keepsAllEvents)
        {
            return holds.All(static hold => hold.IsExcused) ? SavePermit.Everything : SavePermit.Nothing;
        }

        // The same build may not throw next time, so not even its own cache can stand for a replay.
        if (holds.Any(static hold => hold.Cause == HoldCause.ApplyThrows))
        {
            return SavePermit.Nothing;
        }

        return holds.Any(NeedsPrivateCache) ? SavePermit.PrivateCache : SavePermit.Everything;
    }

    /// <summary>
    /// True if a later build may get another state from the events, even where the hold is excused. Other builds
    /// discard a cache with other members or another version anyway.
    /// </summary>
    public static bool NeedsPrivateCache(TrimHold hold) =>
        hold.Cause is HoldCause.IgnoredEvent or HoldCause.NoOverload or HoldCause.LostMember;

    /// <summary>True if the application has agreed to a loss. Two causes need other code instead.</summary>
    public static bool IsAccepted(TrimHold hold, IEnumerable<string> names) =>
        hold.Cause is not (HoldCause.ApplyThrows or HoldCause.NewerVersion)
        && names.Any(name => name.Trim().Trim('"', '\'').Equals(hold.Name, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// True if a state must equal a new replay before it becomes a lasting snapshot. Any code may have made a cache.
    /// And after another activation's trim, the entries that made the state can no longer be checked.
    /// </summary>
    /// <param name="isFromCache">True if the state began with a cache.</param>
    /// <param name="knownSnapshot">The index of the snapshot that the activation has loaded or saved last.</param>
    /// <param name="neededSnapshot">That of the one which stands for trimmed events; null if all are there.</param>
    public static bool NeedsReplay(bool isFromCache, long knownSnapshot, long? neededSnapshot) =>
        isFromCache || neededSnapshot > knownSnapshot;
}
