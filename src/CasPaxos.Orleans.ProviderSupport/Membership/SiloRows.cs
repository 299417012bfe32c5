using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans;

/// <summary>Describes a stored table to <see cref="EvictionRules"/>.</summary>
internal static class SiloRows
{
    public static List<SiloRow> Of(MembershipRecord table, DateTime now) =>
        [.. table.Rows.Select(row => Describe(row, now))];

    private static SiloRow Describe(MembershipRow row, DateTime now)
    {
        // Without votes, the row of an active silo was last written when it became active.
        var joinedAt = row switch
        {
            { Status: SiloStatus.Joining } => now,
            { Status: SiloStatus.Active, Suspicions: null or [] } => row.AliveTime,
            _ => row.StartTime,
        };
        var last = row.Status == SiloStatus.Dead ? row.Suspicions?.LastOrDefault() : null;
        var described = new SiloRow(row.Silo, joinedAt, row.Status.IsTerminating());
        return last?.By == row.Silo ? described with { LeftAt = last.At } : described with { EvictedAt = last?.At };
    }
}
