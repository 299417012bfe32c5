using CasPaxos.Locks;
using CasPaxos.Records;

namespace CasPaxos.Reconfiguration;

/// <summary>
/// Finds the version at which registers continue after some of their history is lost (rule 30). Clusters that were
/// restored from one backup share only the time of day, so the version is the time in microseconds. No register changes
/// that fast. So every version stays behind the clock, and the next restore begins above all of them.
/// </summary>
/// <remarks>
/// A fixed distance to the highest known version would not do. Two restores of one file would get the same version, and
/// the restore of an older file a lower one.
/// </remarks>
internal static class VersionClock
{
    /// <summary>
    /// About three years. The clock leads by one era, because release 5e1264c added 10¹² with each restore. If versions
    /// are still ahead, it leads by further whole eras. So all backups of such a cluster find the same lead.
    /// </summary>
    private const long Era = 100_000_000_000_000;

    /// <summary>A day. Versions that are less ahead of their file show only that clocks differ.</summary>
    private const long SkewMax = 86_400_000_000;

    private const long Second = 1_000_000;

    private static readonly long Origin = Ballot.CounterAt(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

    /// <summary>Returns the version floor for a restore or an import.</summary>
    /// <param name="version">The greatest version in the file; from 0 to 2⁵³.</param>
    /// <param name="written">When the file was begun.</param>
    /// <param name="now">The time of day.</param>
    /// <returns>Null if the clock is behind the file. No floor is then known to be high enough.</returns>
    public static long? FindFloor(long version, DateTimeOffset written, DateTimeOffset now)
    {
        // The lead depends only on the file. Otherwise it would shrink with time, and a later restore begin lower.
        var floor = Ballot.CounterAt(now) - Origin + Lead(version - SkewMax, Ballot.CounterAt(written));
        return now >= written && floor > Math.Max(version, 0) ? floor : null;
    }

    /// <summary>Returns the version after an accepted loss.</summary>
    /// <param name="version">The greatest version that is still known.</param>
    /// <param name="counter">The time of day, see <see cref="Ballot.CounterAt"/>.</param>
    /// <remarks>A version just ahead of the clock, as after a first try, must not add an era.</remarks>
    internal static long FindAbove(long version, long counter) =>
        Math.Max(counter - Origin + Lead(version - SkewMax, counter), version + Second);

    /// <summary>
    /// Gives a record a higher version, because a floor covers only registers without a row. Value and fence stay. The
    /// ids go, because the record finds their versions by counting back. Retries then end as unknown (rule 12).
    /// </summary>
    /// <returns>Null if the version is high enough.</returns>
    internal static RegisterRecord? Raise(RegisterKey key, RegisterRecord record, long version) =>
        record.Version >= version ? null : record with
        {
            Version = version,
            CreationVersion = version,
            Recent = RecentOperations.None,
            Payload = key.Text.StartsWith(LockQueue.KeyPrefix, StringComparison.Ordinal)
                ? LockQueue.WithTokens(record.View)
                : record.Payload,
        };

    /// <summary>Returns the fewest eras, but at least one, that put the clock above a version.</summary>
    private static long Lead(long version, long counter) => Era * (1 + (Math.Max(0, version + Origin - counter) / Era));
}
