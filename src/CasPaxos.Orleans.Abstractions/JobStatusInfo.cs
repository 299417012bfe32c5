namespace CasPaxos.Orleans;

/// <summary>One background job of a silo, such as erasing or the backup, since the start of that silo.</summary>
/// <param name="Name">Its name, which the log and the health check use too.</param>
/// <param name="RunsOn">
/// <c>every silo</c>; <c>caretaker</c> if one chosen silo of the cluster, or of each team, runs it; <c>lease</c> if
/// the silos compete for each run.
/// </param>
[GenerateSerializer, Immutable, Alias("caspaxos.JobStatusInfo")]
public sealed record JobStatusInfo([property: Id(0)] string Name, [property: Id(1)] string RunsOn)
{
    /// <summary>The name of the entry in the data of the health check, which exists only during a problem.</summary>
    internal const string HealthName = "jobs";

    /// <summary>When the last successful run ended; null if there was none.</summary>
    [Id(2)]
    public DateTimeOffset? LastSuccess { get; init; }

    /// <summary>When the last failed run ended; null if there was none.</summary>
    [Id(3)]
    public DateTimeOffset? LastFailure { get; init; }

    /// <summary>Why that run failed; null if there was none, or if the caller may not see it.</summary>
    [Id(4)]
    public string? LastError { get; init; }

    /// <summary>True if all its runs have failed for a minute or more. The silo's health is then degraded.</summary>
    [Id(5)]
    public bool IsFailing { get; init; }

    /// <summary>For a view or a projection that this silo writes: it has all writes that are older.</summary>
    [Id(6)]
    public TimeSpan? Lag { get; init; }

    /// <summary>How many keys such a job cannot map. With any, the silo's health is degraded.</summary>
    [Id(7)]
    public long FailedKeys { get; init; }

    /// <summary>
    /// For the job that watches durable jobs: the shards that Orleans has poisoned. With any, the health is degraded.
    /// </summary>
    [Id(8)]
    public int PoisonedShards { get; init; }

    /// <summary>For the same job: the durable jobs that have used up their retries. They degrade it too.</summary>
    [Id(9)]
    public int FailedDurableJobs { get; init; }

    internal bool NeedsAttention => IsFailing || FailedKeys > 0 || PoisonedShards > 0 || FailedDurableJobs > 0;

    /// <summary>The text for a job that needs attention. It names no places.</summary>
    internal string Warning => IsFailing
        ? $"The background job '{Name}' keeps failing. Log event 2841 says why."
        : FailedKeys > 0 ? $"Keys that the {Name} cannot map: {FailedKeys:N0}. Log event 5200 says why."
        : $"Orleans has given up {Name}. Poisoned shards: {PoisonedShards:N0}. Jobs without further retries: " +
            $"{FailedDurableJobs:N0}. Run 'caspaxos durable-jobs list'.";
}
