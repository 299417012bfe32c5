using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans;

/// <summary>
/// Keeps what a clock that was ahead has left in the membership from stopping a silo. Orleans compares these times with
/// its own clock, and would wait until that has caught up.
/// </summary>
/// <param name="self">This silo.</param>
/// <param name="time">Its clock.</param>
internal sealed class FutureTimes(SiloAddress self, TimeProvider time)
{
    private volatile Dictionary<(SiloAddress Silo, DateTime Written), DateTime> _firstSeen = [];

    public bool Contains(DateTime written) =>
        ClockHealth.IsInFuture(DateTime.SpecifyKind(written, DateTimeKind.Utc), time.GetUtcNow());

    /// <summary>
    /// Returns the table without the earlier silos at this address that look like later ones; null if there are none.
    /// A generation is the time of the start. Orleans would stop this silo as the outdated one, and other silos would
    /// take it for dead until they know its row. A silo that has really started later has done so in the past.
    /// </summary>
    public MembershipRecord? RemovePredecessors(MembershipRecord table)
    {
        var now = time.GetUtcNow().UtcDateTime;
        var kept = table.Find(self) is null
            ? table.Rows.RemoveAll(row => row.StartTime > now && row.Address.IsSuccessorOf(self))
            : table.Rows;
        return kept.Length == table.Rows.Length ? null : table with { Version = table.Version + 1, Rows = kept };
    }

    /// <summary>
    /// Replaces each start and heartbeat in the future by the time at which this silo first saw it. Otherwise a killed
    /// silo would never look stale, and no silo could join without its answer.
    /// </summary>
    /// <remarks>
    /// Votes stay as they are. Two old ones could otherwise look fresh together, and Orleans stops a silo that finds
    /// enough votes against one that is not dead.
    /// </remarks>
    public void Correct(IEnumerable<MembershipEntry> entries)
    {
        var (before, now) = (_firstSeen, time.GetUtcNow().UtcDateTime);
        var seen = new Dictionary<(SiloAddress, DateTime), DateTime>();
        foreach (var entry in entries.Where(static entry => entry.Status != SiloStatus.Dead))
        {
            entry.StartTime = Corrected(entry.SiloAddress, entry.StartTime);
            entry.IAmAliveTime = Corrected(entry.SiloAddress, entry.IAmAliveTime);
        }

        _firstSeen = seen;

        DateTime Corrected(SiloAddress silo, DateTime written) =>
            before.TryGetValue((silo, written), out var first) && first <= now ? seen[(silo, written)] = first
            : Contains(written) ? seen[(silo, written)] = now
            : written;
    }
}
