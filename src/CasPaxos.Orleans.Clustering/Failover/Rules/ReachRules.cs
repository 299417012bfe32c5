namespace CasPaxos.Orleans.Failover;

/// <summary>The limits of <see cref="Reachability{TSilo}"/>.</summary>
internal static class ReachRules
{
    /// <summary>To how many peers a silo keeps a heartbeat connection.</summary>
    public const int ObserversMax = 10;

    /// <summary>
    /// With the time to notice a cut, and with <see cref="ExtraGracePeriod"/>, this stays within a minute.
    /// </summary>
    public static readonly TimeSpan LimitMin = TimeSpan.FromSeconds(45);

    /// <summary>Longer than one side of a cut may notice it before the other.</summary>
    public static readonly TimeSpan ExtraGracePeriod = TimeSpan.FromSeconds(7);

    /// <summary>So long before the limit, a silo is told that it is missed.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromSeconds(5);

    /// <summary>Orleans' default for a probe. The answers of a silo that is starved of threads come later.</summary>
    public static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(5);

    /// <summary>From then on, all peers are asked, to learn whether most are unreachable.</summary>
    public static readonly TimeSpan AskAllAfter = TimeSpan.FromSeconds(20);

    /// <summary>A longer gap between two checks is an outage, and a shorter one a stall of a busy machine.</summary>
    public static readonly TimeSpan OutageMin = TimeSpan.FromSeconds(20);

    /// <summary>After a cut, TCP may wait for 120 s before it sends again on an old connection.</summary>
    public static readonly TimeSpan RepetitionGapMax = TimeSpan.FromSeconds(125);

    /// <summary>A new connection is tried in each round, beginning with the second.</summary>
    public static readonly TimeSpan CutMin = 3 * Suspicion.Round;

    /// <summary>Whoever is back within the pause limit has the time to answer.</summary>
    public static TimeSpan LimitFor(TimeSpan pauseLimit) =>
        pauseLimit + Notice > LimitMin ? pauseLimit + Notice : LimitMin;

    public static bool AreMost(int some, int all) => 2 * some > all;
}
