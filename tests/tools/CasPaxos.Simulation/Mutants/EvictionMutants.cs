namespace CasPaxos.Simulation;

/// <summary>Mutants of the guard of evictions (rules F2, F5 to F7, F12 and F13).</summary>
internal static class EvictionMutants
{
    private const string Rules = "evictions/EvictionRules.cs";
    private const string Facts = "evictions/EvictionCase.cs";
    private const string Watch = "evictions/Suspicion.cs";
    private const string Sharing = "evictions/RequestSharing.cs";
    private const string Heartbeats = "evictions/HeartbeatRules.cs";
    private const string Reach = "evictions/Reachability.cs";
    private const string Limits = "evictions/ReachRules.cs";
    private const string Crashes = "evictions/CrashRules.cs";

    public static readonly Mutant[] All =
    [
        new(
            "eviction-by-one-witness",
            "One observer suffices if Orleans needs only one vote.",
            new Patch(Crashes, "Math.Max(2, votes)", "votes")),
        new(
            "eviction-despite-an-answer",
            "Two refusals count although a third observer gets an answer.",
            new Patch(Crashes, "one.Finding == Finding.Answers", "false")),
        new(
            "eviction-on-old-evidence",
            "Probe results never expire.",
            new Patch(Crashes, " && now - one.At <= AgeMax", "")),
        new(
            "eviction-without-roll-call",
            "A lone observer evicts without waiting for a heartbeat.",
            new Patch(Rules, "facts.Cause == EvictionCause.UnconfirmedCrash", "false")),
        new(
            "eviction-by-outdated-vote",
            "A vote counts although the suspect answers again.",
            new Patch(Rules, "facts.Answers || ", "")),
        new(
            "eviction-takes-the-quorum",
            "The suspect's own slot counts for the quorum that is left.",
            new Patch(Rules, ".Except(default(SlotSet).With(slot.Slot))", "")),
        new(
            "eviction-counts-the-evicted",
            "The node of an evicted or leaving silo counts, because it still serves.",
            new Patch(Rules, "Where(static row => row.IsGone)", "Take(0)")),
        new(
            "eviction-ignores-the-old-half",
            "During a change, only the new members need a quorum.",
            new Patch(Rules, "view.IsReadQuorum", "view.Halves[^1].IsReadQuorum")),
        new(
            "eviction-ignores-other-teams",
            "Only the team of the membership needs a quorum.",
            new Patch(Rules, "Views.Any(", "Views.Take(1).Any(")),
        new(
            "eviction-forgets-unknown-nodes",
            "A silo whose node is not known counts as one without a node.",
            new Patch(Rules, "own.Count == 0", "false")),
        new(
            "eviction-of-all",
            "Any number of silos may be evicted.",
            new Patch(Rules, " || 3 * missing >= all", "")),
        new(
            "eviction-ignores-replacements",
            "A silo that has been replaced still counts as missing.",
            new Patch(Rules, "Missing - 1", "Missing")),
        new(
            "eviction-ignores-life",
            "A heartbeat does not end the silence.",
            new Patch(Facts, "showsLife || ", "")),
        new(
            "eviction-counts-its-own-pause",
            "An observer that has stalled takes the suspect for silent all the time.",
            new Patch(Facts, "now - CheckedAt <= GapMax", "CheckedAt is not null")),
        new(
            "eviction-counts-an-outage",
            "The time without a quorum counts as silence.",
            new Patch(Watch, "this with { Observed = default }", "this")),
        new(
            "eviction-never-of-the-protected",
            "A protected silo stays although it is dead.",
            new Patch(Rules, "silence < 1.25 * facts.StoredHeartbeatPeriod", "true")),
        new(
            "eviction-before-the-limit",
            "Orleans' votes suffice, although an old connection stays silent after an outage.",
            new Patch(Rules, "silence < limit + GracePeriod", "false")),
        new(
            "eviction-for-resets",
            "Refused connections count as a crash, although the heartbeat connection was not closed.",
            new Patch(Rules, "facts.PortRefuses && facts.HasClosed", "facts.PortRefuses")),
        new(
            "eviction-ignores-an-answer",
            "An answer between two outages does not end the silence.",
            new Patch(Watch, "        Observed = default,", "")),
        new(
            "eviction-ignores-heartbeats",
            "A silo that only writes heartbeats counts as silent.",
            new Patch(Watch, "before != heartbeat", "false")),
        new(
            "eviction-between-heartbeats",
            "Silence counts from the last heartbeat, although the silo may have lived until the next was due.",
            new Patch(Watch, "now - beatAt <= EvictionRules.StoredHeartbeatPeriod", "now == beatAt")),
        new(
            "eviction-calls-no-roll",
            "A silent suspect is not asked for heartbeats.",
            new Patch(Watch, "NeedsRequest => ", "NeedsRequest => false; private bool Unused => ")),
        new(
            "eviction-shares-an-old-call",
            "After a slow heartbeat request, an observer skips its own although nobody else has made one.",
            new Patch(Sharing, " || found.Equals(_earlier!.Version)", "")),
        new(
            "eviction-shares-no-call",
            "All observers request heartbeats in each round, however long their conflicts take.",
            new Patch(Sharing, "took > SlowAfter", "false"))
        {
            From = 90,
        },
        new(
            "eviction-after-a-slow-look",
            "The time of a slow check counts, although the suspect was not asked meanwhile.",
            new Patch(Watch, "Observed.Silence - Unasked", "Observed.Silence")),
        new(
            "eviction-of-the-blocked",
            "A silo whose thread pool is blocked sends no spare heartbeats.",
            new Patch(Heartbeats, "age >= SpareAfter", "false")),
        new(
            "eviction-misses-a-block",
            "Spare heartbeats begin at once, so nobody calls the blocked silo.",
            new Patch(Heartbeats, "age >= SpareAfter && ", "")),
        new(
            "eviction-never-of-the-blocked",
            "Spare heartbeats never end.",
            new Patch(Heartbeats, " && age <= SpareUntil", "")),
        new(
            "eviction-forgets-suspects",
            "A silent suspect is forgotten unless Orleans votes against it.",
            new Patch(Watch, "Lives && !IsRequested", "!IsRequested")),
        new(
            "eviction-without-sweep",
            "A silo whose observers have died with it is not looked at.",
            new Patch(Watch, "silent >= 5", "false")),
        new(
            "eviction-of-many-is-slow",
            "After a third of the silos, each dead one stays for a minute.",
            new Patch(Rules, "MassDelay = TimeSpan.FromSeconds(5)", "MassDelay = PatienceDefault")),
        new(
            "eviction-drops-a-request",
            "A refused TryKill is not repeated.",
            new Patch(Watch, "IsRequested || cause == EvictionCause.Request", "false")),
        new(
            "eviction-waits-for-a-lasting-cut",
            "A silo that no connection reaches gets as long as an old connection may need.",
            new Patch(Reach, "CountedSince(doubt.ConnectedAt, now) >= time", "false")),
        new(
            "eviction-never-of-the-stuck",
            "A silo that accepts connections stays although it answers no call.",
            new Patch(Reach, "CountedSince(doubt.CountsFrom, now) >=", "TimeSpan.Zero >")),
        new(
            "eviction-for-an-old-connection",
            "The silence of an old connection after a cut counts like the cut.",
            new Patch(Reach, "doubt.WaitsForTcp ?", "false ?")),
        new(
            "eviction-ignores-new-connections",
            "A cut counts on although new connections work again.",
            new Patch(Reach, "doubt.ConnectedAt = now;", "")),
        new(
            "eviction-of-the-last-to-return",
            "The time in which most silos were unreachable counts.",
            new Patch(Limits, "2 * some > all", "false")),
        new(
            "eviction-counts-a-cut-without-quorum",
            "The time before an outage of the observer counts.",
            new Patch(Reach, "gap > ReachRules.OutageMin || ", "")),
        new(
            "eviction-never-on-a-busy-machine",
            "Each late check lets the time of rule F12 count anew.",
            new Patch(Reach, "gap > ReachRules.OutageMin", "gap > WatchTime.GapMax")),
        new(
            "eviction-by-the-cause",
            "A silo that is cut off from several others evicts as early as they do.",
            new Patch(Reach, "_troubled > 1", "false")),
        new(
            "eviction-misses-a-far-cut",
            "A cut between two silos without a heartbeat connection is never found.",
            new Patch(Reach, "peers.Count > ReachRules.ObserversMax", "false")),
        new(
            "eviction-of-a-needed-unreachable",
            "An unreachable node goes although its team needs it.",
            new Patch(Rules, "if (IsNeededForQuorum(facts))", "if (false)")),
        new(
            "eviction-in-turn",
            "An overload takes one silo after the other.",
            new Patch(Rules, "missing + unreachable", "unreachable")),
        new(
            "eviction-undercuts-the-limit",
            "A silo is unreachable after 45 s, whatever the pause limit is.",
            new Patch(Limits, "pauseLimit + Notice > LimitMin", "false")),
        new(
            "eviction-restarts-all",
            "A silo that reaches nobody is not live, although the others reach nobody either.",
            new Patch(Reach, " && now - _missedAt <= 2 * WatchTime.GapMax", "")),
        new(
            "eviction-restarts-a-pair",
            "Two silos that are cut off from each other both fail their liveness checks.",
            new Patch(Reach, "_peers > 1 ?", "true ?")),
        new(
            "eviction-of-several-unconfirmed",
            "A faulty node that the quorum needs evicts all silos that it does not reach.",
            new Patch(Reach, "=> CountUnreachable(now) > 1", "=> false")),
        new(
            "eviction-keeps-the-cut-off-live",
            "A silo that is cut off is never told so.",
            new Patch(Reach, "=> _missedAt = now", "=> _missedAt = null")),
    ];
}
