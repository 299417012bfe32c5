namespace CasPaxos.Orleans.Failover;

/// <summary>
/// What one silo knows of the peers that do not answer its calls (rules F12 and F13). Such a peer may show life in
/// other ways, but its grains are unavailable, and no silo can join. Not safe for concurrent use.
/// </summary>
/// <param name="limit">For how long a peer may be unreachable.</param>
internal sealed class Reachability<TSilo>(TimeSpan limit)
    where TSilo : notnull
{
    private readonly OrderedDictionary<TSilo, Doubt> _doubts = [];
    private int _peers;
    private int _troubled;
    private int _turn;
    private TimeSpan _countsFrom;
    private TimeSpan? _checkedAt;
    private TimeSpan _lateAt;
    private TimeSpan? _askedAllAt;
    private TimeSpan? _missedAt;

    /// <summary>True if a call of an earlier round has no answer yet.</summary>
    public bool NeedsCheck { get; private set; }

    /// <summary>Returns the peers that must be called now. A healthy cluster of up to eleven needs no call.</summary>
    /// <param name="now">The time.</param>
    /// <param name="peers">The other active silos.</param>
    /// <param name="isTroubled">
    /// True if a heartbeat connection to or from a peer is broken, or if Orleans votes against it.
    /// </param>
    public List<TSilo> BeginRound(TimeSpan now, IReadOnlyList<TSilo> peers, Func<TSilo, bool> isTroubled)
    {
        _doubts.Keys.Except(peers).ToList().ForEach(gone => _doubts.Remove(gone));
        var called = peers.Where(peer => _doubts.ContainsKey(peer) || isTroubled(peer)).ToList();
        (_peers, _troubled, NeedsCheck) = (peers.Count, called.Count, _doubts.Count > 0);
        foreach (var doubt in _doubts.Values)
        {
            doubt.WasCut |= now - doubt.ConnectedAt > ReachRules.CutMin;
        }

        if (_doubts.Values.Any(doubt => now - doubt.Since >= ReachRules.AskAllAfter)
            && !(now - _askedAllAt < ReachRules.AnswerMax))
        {
            (called, _askedAllAt) = ([.. peers], now);
        }
        else if (peers.Count > ReachRules.ObserversMax)
        {
            // No heartbeat connection would show a cut between two silos that are far apart on the ring.
            _turn = (_turn + 1) % peers.Count;
            called = [.. called.Union([peers[_turn]])];
        }

        called.ForEach(peer => _doubts.TryAdd(peer, new Doubt(now)));
        return called;
    }

    /// <summary>True if a peer has left the call of an earlier round unanswered.</summary>
    public bool IsInDoubt(TimeSpan now, TSilo peer) => _doubts.TryGetValue(peer, out var doubt) && doubt.Since < now;

    /// <summary>A peer has answered a call through Orleans in time.</summary>
    public void OnAnswer(TSilo peer) => _doubts.Remove(peer);

    /// <summary>A peer has answered too late. If that recurs, it is slow, and TCP is not to blame.</summary>
    public void OnLateAnswer(TSilo peer)
    {
        if (_doubts.TryGetValue(peer, out var doubt))
        {
            doubt.LateAnswers++;
        }
    }

    /// <summary>A new connection to a peer works, and no heartbeat connection from it is broken.</summary>
    /// <param name="now">The time.</param>
    /// <param name="peer">The peer.</param>
    /// <param name="isHeard">
    /// False without a heartbeat connection from it. A cut of that direction would then go unseen.
    /// </param>
    public void OnConnected(TimeSpan now, TSilo peer, bool isHeard)
    {
        if (_doubts.TryGetValue(peer, out var doubt))
        {
            doubt.ConnectedAt = now;
            doubt.WasCut |= !isHeard;
        }
    }

    /// <summary>This silo has had a quorum.</summary>
    public void OnCheck(TimeSpan now)
    {
        var gap = now - _checkedAt ?? TimeSpan.MaxValue;
        _checkedAt = now;
        _lateAt = gap > WatchTime.GapMax ? now : _lateAt;
        var areMostAway = ReachRules.AreMost(CountUnreachable(now), _peers + 1);
        if (gap > WatchTime.GapMax || (areMostAway && !IsSteady(now)))
        {
            // Only the gap is left out. A busy machine has one again and again, and would never reach the limit.
            foreach (var doubt in _doubts.Values)
            {
                doubt.CountsFrom = Postpone(doubt.CountsFrom, gap, now);
                doubt.ConnectedAt = Postpone(doubt.ConnectedAt, gap, now);
            }
        }

        // After an outage, the peers that are back last must not seem to have been away alone.
        if (gap > ReachRules.OutageMin || (areMostAway && IsSteady(now)))
        {
            _countsFrom = now;
        }
    }

    /// <summary>Silos that reach each other have reported that they do not reach this one.</summary>
    public void OnMissed(TimeSpan now) => _missedAt = now;

    public List<TSilo> FindUnreachable(TimeSpan now) =>
        [.. _doubts.Where(one => now - one.Value.Since > ReachRules.AnswerMax).Select(static one => one.Key)];

    /// <summary>
    /// Returns the peers that must go. A silo that has trouble with several waits longer, because it may be the cause,
    /// and one eviction then suffices.
    /// </summary>
    public List<TSilo> FindUseless(TimeSpan now) =>
        IsSteady(now) ? FindAway(now, _troubled > 1 ? limit + ReachRules.ExtraGracePeriod : limit) : [];

    /// <summary>
    /// True if another silo must confirm that a peer is unreachable. Otherwise a faulty silo that cannot be evicted
    /// would evict all healthy ones that it does not reach.
    /// </summary>
    public bool NeedsConfirmation(TimeSpan now) => CountUnreachable(now) > 1;

    /// <summary>
    /// Returns the peer to tell that it is missed, if this silo reaches others, and all of them. So a supervisor never
    /// ends several nodes at once.
    /// </summary>
    public List<TSilo> FindMissed(TimeSpan now) =>
        CountUnreachable(now) == 1 && _peers > 1 ? FindAway(now, limit - ReachRules.Notice) : [];

    public bool ReachesNobody(TimeSpan now) => _peers > 0 && CountUnreachable(now) == _peers;

    /// <summary>True if this silo reaches no peer, while they reach each other.</summary>
    public bool IsCutOff(TimeSpan now) => ReachesNobody(now) && now - _missedAt <= 2 * WatchTime.GapMax;

    /// <summary>After a late check, the answers may be waiting in this silo, so peers get the time for one.</summary>
    private bool IsSteady(TimeSpan now) => now - _lateAt > ReachRules.AnswerMax;

    private int CountUnreachable(TimeSpan now) => _doubts.Count == 0 ? 0 : FindUnreachable(now).Count;

    private List<TSilo> FindAway(TimeSpan now, TimeSpan time) => now - _checkedAt <= WatchTime.GapMax
        ? [.. _doubts.Where(one => IsAway(one.Value, now, time)).Select(static one => one.Key)]
        : [];

    private bool IsAway(Doubt doubt, TimeSpan now, TimeSpan time) =>
        CountedSince(doubt.ConnectedAt, now) >= time
        || CountedSince(doubt.CountsFrom, now) >= (doubt.WaitsForTcp ? time + ReachRules.RepetitionGapMax : time);

    private TimeSpan Postpone(TimeSpan start, TimeSpan gap, TimeSpan now) =>
        CountedSince(start, now) > gap ? now - CountedSince(start, now) + gap : now;

    private TimeSpan CountedSince(TimeSpan start, TimeSpan now) => now - (start > _countsFrom ? start : _countsFrom);

    private sealed class Doubt(TimeSpan since)
    {
        /// <summary>When the first call was sent that is not followed by an answer.</summary>
        public TimeSpan Since { get; } = since;

        /// <summary>The same, but later by the gaps between the checks. So is <see cref="ConnectedAt"/>.</summary>
        public TimeSpan CountsFrom { get; set; } = since;

        public TimeSpan ConnectedAt { get; set; } = since;

        /// <summary>True if new connections may have failed since, which explains a silent old one.</summary>
        public bool WasCut { get; set; }

        public int LateAnswers { get; set; }

        /// <summary>The end of a cut brings one late answer.</summary>
        public bool WaitsForTcp => WasCut && LateAnswers < 3;
    }
}
