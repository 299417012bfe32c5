using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Failover;

/// <summary>Puts the guard's decisions into words. Only the log gets addresses.</summary>
internal sealed partial class EvictionReports(
    EvictionHistory history, ILocalSiloDetails self, ILogger<EvictionGuard> logger)
{
    public void Evicted(Eviction eviction, EvictionCase facts)
    {
        var evidence = DescribeEvidence(eviction, facts);
        LogEvicted(eviction.Entry.SiloName, eviction.Silo, evidence);
        history.Add(new(facts.Now, eviction.Entry.SiloName, self.Name, IsRefused: false, evidence), facts.Cause);
    }

    /// <summary>Returns the warning for the health check.</summary>
    public string Refused(Eviction eviction, EvictionCase facts, EvictionObstacle obstacle)
    {
        var (name, reason) = (eviction.Entry.SiloName, $"{DescribeEvidence(eviction, facts)} {Describe(obstacle)}");
        LogRefused(name, eviction.Silo, reason);
        history.Add(new(facts.Now, name, self.Name, IsRefused: true, reason), obstacle);
        return $"Silo {name} is not evicted, and its grains may be unavailable. {reason}";
    }

    private static string DescribeEvidence(Eviction eviction, EvictionCase facts)
    {
        var observers = string.Join(
            ", ", from one in eviction.Results where one.Finding == Finding.Refuses select one.Observer);
        var votes = eviction.Entry.SuspectTimes?.DistinctBy(static vote => vote.Item1).Count();
        var cause = facts.Cause switch
        {
            EvictionCause.Votes => $"It has missed Orleans' probes (votes: {votes}).",
            EvictionCause.Request => "The application or its hosting has asked for the eviction.",
            EvictionCause.Crash or EvictionCause.UnconfirmedCrash => $"Its ports refuse connections from {observers}.",
            EvictionCause.Successor => "A new process has its address or its store.",
            EvictionCause.Restart => "No active silo writes heartbeats or accepts connections.",
            EvictionCause.Silence => "It answers on no connection, and writes no heartbeats.",
            EvictionCause.Unreachable =>
                "It has answered no call for too long. The network to it is cut, or it is starved of threads.",
            _ => throw new UnreachableException(),
        };
        return facts.Observed.Silence > TimeSpan.Zero
            ? $"{cause} It has shown no life for {facts.Observed.Silence.TotalSeconds:F0} s."
            : cause;
    }

    private static string Describe(EvictionObstacle obstacle) => obstacle switch
    {
        EvictionObstacle.Answers =>
            "But it shows life, so it gets more time to answer calls. Check the network between the silos.",
        EvictionObstacle.PauseLimit => "But it may still come back within PauseLimit.",
        EvictionObstacle.Quorum =>
            "But its shard has no quorum without its node, so it stays while it may be alive. Bring the shard's " +
            "other nodes back.",
        EvictionObstacle.MassEviction =>
            "But too many silos were evicted in the last five minutes, so it stays while it may be alive. Start " +
            "those silos again, and check the network and the load.",
        EvictionObstacle.Unconfirmed => "But too few silos can confirm this, so it gets time for a heartbeat.",
        _ => throw new UnreachableException(),
    };

    [LoggerMessage(3030, LogLevel.Warning, "Silo {Name} ({Silo}) is evicted. {Evidence}")]
    private partial void LogEvicted(string name, SiloAddress silo, string evidence);

    [LoggerMessage(3031, LogLevel.Warning, "Silo {Name} ({Silo}) is not evicted. {Reason}")]
    private partial void LogRefused(string name, SiloAddress silo, string reason);
}
