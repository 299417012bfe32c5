namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Repeats the eviction of the silo that had this silo's address, if another change of the table came first. Orleans
/// would wait for its next refresh, up to a minute. Nodes meet this race often, since they get their quorum together.
/// </summary>
internal static class PredecessorEviction
{
    /// <summary>Does nothing for any other silo, because the evidence against that one may be stale by now.</summary>
    public static async Task RepeatAsync(
        IMembershipTable table,
        SiloAddress? self,
        Eviction lost,
        Func<Eviction, CancellationToken, Task<bool>> guard,
        CancellationToken cancellationToken)
    {
        if (self is null || !self.IsSuccessorOf(lost.Silo))
        {
            return;
        }

        var tried = lost.Version;
        while (await table.ReadRowAsync(lost.Silo, cancellationToken) is var read
            && read.Version.VersionEtag != tried.VersionEtag
            && read.Members is [({ Status: not SiloStatus.Dead } entry, var etag)])
        {
            // A dead silo evicts nobody. If this one dies after the read, its write fails.
            if ((await table.ReadRowAsync(self, cancellationToken)).Members is [({ Status: SiloStatus.Dead }, _)])
            {
                return;
            }

            tried = read.Version;
            var eviction = Eviction.Declare(entry, etag, tried, EvictionCause.Successor, self, DateTime.UtcNow);
            if (await guard(eviction, cancellationToken))
            {
                return;
            }
        }
    }
}
