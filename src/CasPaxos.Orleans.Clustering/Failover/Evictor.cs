namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Asks the guard for an eviction that Orleans has not asked for. Its <c>TryKill</c> only queues a request, behind
/// pauses of up to a minute, and the evidence would be stale by then.
/// </summary>
internal sealed class Evictor(
    CasPaxosMembershipTable table, EvictionGuard guard, IClusterMembershipService membership, ILocalSiloDetails self)
{
    /// <summary>Returns the version of the table that has the eviction; null if this call has made none.</summary>
    /// <param name="silo">The suspect.</param>
    /// <param name="cause">Only silence and a request evict a silo that is joining or leaving (rule F3).</param>
    /// <param name="results">What the observers have found.</param>
    /// <param name="survey">A survey of the last moments; null to take one.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<long?> TryEvictAsync(
        SiloAddress silo,
        EvictionCause cause,
        IReadOnlyList<ProbeResult> results,
        SlotSurvey? survey,
        CancellationToken cancellationToken)
    {
        // Other silos may evict other suspects at the same time, so a lost race is repeated.
        var began = Prober.Now;
        for (string? tried = null; ;)
        {
            var read = await table.ReadRowAsync(silo, cancellationToken);
            if (read.Members is not [({ Status: not SiloStatus.Dead } entry, var etag)]
                || (entry.Status != SiloStatus.Active && cause is not (EvictionCause.Silence or EvictionCause.Request)))
            {
                membership.Refresh(new MembershipVersion(read.Version.Version), CancellationToken.None)
                    .AsTask().Ignore();
                return null;
            }

            if (read.Version.VersionEtag == tried)
            {
                return null;
            }

            tried = read.Version.VersionEtag;
            var eviction = Eviction.Declare(entry, etag, read.Version, cause, self.SiloAddress, DateTime.UtcNow) with
            {
                Results = results,
                Survey = Prober.Now - began < Suspicion.Round ? survey : null,
            };
            if (await guard.TryEvictAsync(eviction, cancellationToken))
            {
                return eviction.Version.Version;
            }
        }
    }
}
