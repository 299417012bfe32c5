namespace CasPaxos.Orleans.Failover;

/// <summary>A change of the table that declares another silo dead.</summary>
internal sealed record Eviction(MembershipEntry Entry, string ETag, TableVersion Version, EvictionCause Cause)
{
    public IReadOnlyList<ProbeResult> Results { get; init; } = [];

    /// <summary>A survey of the last moments, if the caller has one. Many evictions can then share it.</summary>
    public SlotSurvey? Survey { get; init; }

    public SiloAddress Silo => Entry.SiloAddress;

    /// <summary>Marks the entry of a row as dead, as the next change of the table that it was read from.</summary>
    public static Eviction Declare(
        MembershipEntry entry, string etag, TableVersion read, EvictionCause cause, SiloAddress by, DateTime now)
    {
        entry.Status = SiloStatus.Dead;
        entry.AddSuspector(by, now);
        return new(entry, etag, read.Next(), cause);
    }

    /// <summary>Orleans lists the silo that declares a death. A vote that has led to it has the same time.</summary>
    public static EvictionCause CauseOf(MembershipEntry entry) =>
        entry.SuspectTimes is [.., var last] all && all.Count(one => one.Item2 == last.Item2) > 1
            ? EvictionCause.Votes
            : EvictionCause.Request;
}

/// <summary>Gathers the facts for <see cref="EvictionRules"/>, and writes the evictions that they allow.</summary>
internal sealed class EvictionGuard(
    CasPaxosMembershipTable table,
    Prober prober,
    SuspectWatch suspects,
    HeartbeatReceiver receiver,
    ReachWatch reach,
    EvictionReports reports,
    ProbeSettings settings,
    ILocalSiloDetails self,
    INodeSurvey? nodes = null)
{
    /// <summary>Returns false like a lost race. Orleans would repeat a request that throws, however stale.</summary>
    public async Task<bool> TryEvictAsync(Eviction eviction, CancellationToken cancellationToken)
    {
        // If this table is newer than the caller's, the write fails. So no other eviction is overlooked.
        var record = await table.ReadRecordAsync(cancellationToken);
        if (record?.Find(eviction.Silo) is not { } row || record.Version >= eviction.Version.Version
            || record.Find(self.SiloAddress)?.Status == SiloStatus.Dead)
        {
            return false;
        }

        var facts = await GatherAsync(eviction, record, row, cancellationToken);
        if (facts.Cause == EvictionCause.Unreachable)
        {
            // It may have answered while the nodes were asked.
            if (reach.Accuse(eviction.Silo) is not { } unreachable)
            {
                return false;
            }

            facts = facts with { Unreachable = unreachable.ConvertAll(static silo => silo.ToParsableString()) };
        }

        if (EvictionRules.FindObstacle(facts) is { } obstacle)
        {
            suspects.Keep(eviction, facts, obstacle);
            return false;
        }

        var votes = settings.Orleans.NumVotesForDeathDeclaration;
        var isStale = facts.Cause == EvictionCause.Crash
            && CrashRules.Judge(eviction.Results, votes, Prober.Now) != EvictionCause.Crash;
        if (isStale || !await table.WriteRowAsync(eviction.Entry, eviction.ETag, eviction.Version, cancellationToken))
        {
            return false;
        }

        reports.Evicted(eviction, facts);
        return true;
    }

    private async Task<EvictionCase> GatherAsync(
        Eviction eviction, MembershipRecord record, MembershipRow row, CancellationToken cancellationToken)
    {
        var (silo, now) = (eviction.Silo, DateTime.UtcNow);
        var hasSuccessor = self.SiloAddress.IsSuccessorOf(silo) || nodes?.HasSuccessor(silo) == true;
        var cause = hasSuccessor ? EvictionCause.Successor : eviction.Cause;
        var facts = new EvictionCase(row.Silo, cause, SiloRows.Of(record, now), SlotSurvey.Empty, now);
        if (cause is EvictionCause.Successor or EvictionCause.Restart)
        {
            return facts;
        }

        // A vote may have waited for a quorum until the suspect was back.
        var answers = cause == EvictionCause.Votes
            ? prober.AnswersAsync(silo, cancellationToken)
            : Task.FromResult(receiver.Hears(silo));

        var isJoining = record.Find(self.SiloAddress)?.Status == SiloStatus.Joining;
        var staleAfter = settings.Orleans.IAmAliveTablePublishTimeout * settings.Orleans.NumMissedTableIAmAliveLimit;

        // A breakpoint or an outage of all silos stops heartbeats too. Only a closed port shows the end of a process.
        var isLeftOver = isJoining && now - eviction.Entry.IAmAliveTime > staleAfter;
        var hasEnded = isLeftOver && settings.EvictsOnRefusal && !receiver.DeniesCrash(silo)
            && await Ports.RefusesAsync(silo.Endpoint, cancellationToken);
        return facts with
        {
            Survey = eviction.Survey
                ?? (nodes is null ? SlotSurvey.Empty : await nodes.TakeAsync(silo, cancellationToken)),
            Answers = await answers,
            PortRefuses = hasEnded
                || cause is EvictionCause.Crash or EvictionCause.UnconfirmedCrash || suspects.Of(silo).Refuses,
            HasClosed = hasEnded
                || (settings.IsExplicit ? !receiver.DeniesCrash(silo) : receiver.ShowsCrash(silo, settings)),
            PauseLimit = settings.PauseLimit,
            IsLeftOver = isLeftOver,
            Observed = suspects.Of(silo).ObservedAt(Prober.Now),
            StoredHeartbeatPeriod = EvictionRules.StoredHeartbeatPeriod,
            Patience = settings.Patience,
        };
    }
}
