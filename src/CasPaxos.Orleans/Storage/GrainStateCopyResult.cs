namespace CasPaxos.Orleans.Storage;

/// <summary>What a job of <see cref="IGrainStateMover"/> has found.</summary>
public sealed class GrainStateCopyResult
{
    /// <summary>The number of states that this run has copied.</summary>
    public long Copied { get; init; }

    /// <summary>The number of states that had a register already.</summary>
    public long Present { get; init; }

    /// <summary>The number of grains for which the source has no such state.</summary>
    public long Absent { get; init; }
}
