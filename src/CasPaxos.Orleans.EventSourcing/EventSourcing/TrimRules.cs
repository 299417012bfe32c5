namespace CasPaxos.Orleans.EventSourcing;

/// <summary>Which events a journal keeps. With both limits, it keeps an event that either of them keeps.</summary>
/// <param name="Events">The number of the newest events; null for no such limit.</param>
/// <param name="Age">The age up to which it keeps them; null for no such limit.</param>
internal readonly record struct Retention(int? Events, TimeSpan? Age)
{
    public bool Trims => Events is not null || Age is not null;

    /// <summary>How long an old event may wait for others, so that each does not cost a snapshot of its own.</summary>
    public TimeSpan? Slack => Age / 8;
}

/// <summary>What may be trimmed, and what a trimmed journal needs (rule 51). No clock, no I/O.</summary>
internal static class TrimRules
{
    /// <summary>Returns the index from which a replay needs every entry: that of the latest origin, or 0.</summary>
    public static long ReplayFrom(EventPosition at) => Math.Max(at.Start - 1, 0);

    /// <summary>True if the entries from the first index on no longer give the state.</summary>
    public static bool IsTrimmed(long first, EventPosition at) => first > ReplayFrom(at);

    /// <summary>Returns the lowest version whose following event is still there.</summary>
    public static int FirstVersion(long first, EventPosition at) =>
        (at with { Next = Math.Max(first, at.Start) }).Version;

    /// <summary>Returns the index before which a journal may be trimmed; null if nothing may go.</summary>
    /// <param name="keep">The settings.</param>
    /// <param name="first">The first index that the log has.</param>
    /// <param name="at">The position of the state that will stand for the trimmed entries.</param>
    /// <param name="firstYoung">The first index that the age keeps; the next index if it keeps none.</param>
    public static long? FindLimit(Retention keep, long first, EventPosition at, long firstYoung)
    {
        // A clear is finished first. Only the entries before its origin show that it still has something to delete.
        if (!keep.Trims || first < ReplayFrom(at))
        {
            return null;
        }

        // An origin never goes alone: the empty snapshot of its clear could still replace one at the same index.
        var before = Math.Min(at.Next - (keep.Events ?? 0), firstYoung);
        return before > Math.Max(first, at.Start) ? before : null;
    }

    /// <summary>True if an entry may be applied. Only an origin makes the entries before it unnecessary.</summary>
    public static bool Follows(EventPosition at, long index, bool isOrigin) => isOrigin || index == at.Next;

    /// <summary>
    /// Returns the time by which ages count: the earliest, so that one clock that is ahead trims nothing early.
    /// </summary>
    /// <param name="own">The time of this silo.</param>
    /// <param name="others">Those of the silos that were asked; null for one that has not answered.</param>
    /// <returns>Null if other silos were asked, and none has answered.</returns>
    public static DateTimeOffset? FindNow(DateTimeOffset own, IReadOnlyList<DateTimeOffset?> others) =>
        others.Count > 0 && others.All(static time => time is null) ? null : others.Append(own).Min();
}
