namespace CasPaxos.Proposers;

/// <summary>Counts of what a proposer has done, so that its costs can be checked without a clock.</summary>
internal sealed record ProposerStatistics
{
    /// <summary>Rounds of reads without writing.</summary>
    public long ReadRounds { get; internal set; }

    /// <summary>Prepare phases.</summary>
    public long PrepareRounds { get; internal set; }

    /// <summary>Accept phases.</summary>
    public long AcceptRounds { get; internal set; }

    /// <summary>Accept phases that needed no prepare (§2.2.1).</summary>
    public long OneRoundTrips { get; internal set; }

    /// <summary>Failed attempts that were followed by another one.</summary>
    public long FailedAttempts { get; internal set; }

    /// <summary>Attempts that ended because another proposer had a higher ballot.</summary>
    public long Conflicts { get; internal set; }
}
