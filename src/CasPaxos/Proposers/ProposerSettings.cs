using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>Limits and timeouts of a proposer.</summary>
public sealed record ProposerSettings
{
    /// <summary>The default settings.</summary>
    public static readonly ProposerSettings Default = new();

    /// <summary>
    /// Longest wait for the quorum of one phase. It doubles with each consecutive timeout, up to eight times this
    /// value, because slower acceptors would otherwise never be heard. Default 500 ms; above 0.
    /// </summary>
    public TimeSpan PhaseTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Longest wait for the remaining replicas if their answers could save a round. It applies after a refusal, reports
    /// that disagree, summaries without a copy, or the quorum of a sealed read. Default 15 ms; above 0.
    /// </summary>
    public TimeSpan StragglerTimeout { get; init; } = TimeSpan.FromMilliseconds(15);

    /// <summary>How many consecutive attempts may fail before the next one is delayed. Default 1; 0 or more.</summary>
    public int BackoffThreshold { get; init; } = 1;

    /// <summary>
    /// Longest first delay. It doubles with each further failed attempt. After a conflict, it is at least half of the
    /// usual duration of an attempt. Default 2 ms; above 0.
    /// </summary>
    public TimeSpan BackoffBase { get; init; } = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// Upper limit of the delay. After a conflict, it is at least twice the usual duration of an attempt, but at most
    /// half of <see cref="PhaseTimeout"/>, or four round trips to a distant quorum. Default 64 ms.
    /// </summary>
    public TimeSpan BackoffMax { get; init; } = TimeSpan.FromMilliseconds(64);

    /// <summary>
    /// How many ids of the latest operations a record keeps at least, 16 bytes each. With more ids, more changes can
    /// overtake an operation before its outcome is unknown. While proposers compete, a record keeps about as many
    /// rounds, up to 8,192 ids. Default 64; <see cref="RecentOperations.IdsMin"/> or more.
    /// </summary>
    public int RecentIdsMin { get; init; } = 64;

    /// <summary>Most operations that one round applies. Default 64; 1 or more.</summary>
    public int CombineMax { get; init; } = 64;

    /// <summary>
    /// Most operations that wait for one register. Further ones are answered as unavailable. Default 65,536; 1 or more.
    /// </summary>
    public int QueueMax { get; init; } = 65_536;
}
