namespace CasPaxos.Orleans.Failover;

/// <summary>What an observer has found. The numbers are sent between silos.</summary>
internal enum Finding
{
    Unsure = 0,
    Answers = 1,
    Refuses = 2,
}

/// <summary>A finding, and when it has arrived.</summary>
internal readonly record struct ProbeResult(string Observer, Finding Finding, TimeSpan At);

/// <summary>Decides whether refused connections prove a death (rule F2).</summary>
internal static class CrashRules
{
    public static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(1);

    /// <summary>Returns the cause that the probe results support; null for none.</summary>
    /// <param name="results">Of all silos that were asked and have answered.</param>
    /// <param name="votes">The number of votes that Orleans needs.</param>
    /// <param name="now">The time, on the clock of the probe results.</param>
    public static EvictionCause? Judge(IReadOnlyList<ProbeResult> results, int votes, TimeSpan now)
    {
        var confirmed = results.Count(one => one.Finding == Finding.Refuses && now - one.At <= AgeMax);
        if (confirmed == 0 || results.Any(static one => one.Finding == Finding.Answers))
        {
            return null;
        }

        return confirmed >= Math.Max(2, votes) ? EvictionCause.Crash
            : confirmed == results.Count ? EvictionCause.UnconfirmedCrash
            : null;
    }
}
