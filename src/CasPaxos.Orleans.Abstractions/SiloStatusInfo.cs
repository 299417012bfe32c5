namespace CasPaxos.Orleans;

/// <summary>One silo of the cluster.</summary>
/// <param name="Address">Its address, in Orleans' format; null if the caller may not see it.</param>
/// <param name="Name">Its name; null if the caller may not see it.</param>
/// <param name="State">Orleans' name of its membership state: Active, Joining, …</param>
/// <param name="Slot">The slot in its label; null for none.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.SiloStatusInfo")]
public sealed record SiloStatusInfo(
    [property: Id(0)] string? Address,
    [property: Id(1)] string? Name,
    [property: Id(2)] string State,
    [property: Id(3)] int? Slot)
{
    /// <summary>The version of its CasPaxos packages; null if it names none.</summary>
    [Id(4)]
    public string? Version { get; init; }

    /// <summary>
    /// By how much its clock is ahead of that of the silo that answered, at least; negative if it is behind. Null if
    /// it has not been measured.
    /// </summary>
    [Id(5)]
    public TimeSpan? ClockOffset { get; init; }

    /// <summary>Its background jobs, as of a few seconds ago; null if it has not answered.</summary>
    public IReadOnlyList<JobStatusInfo>? Jobs
    {
        get => JobArray;
        init => JobArray = value?.ToArray();
    }

    /// <summary>A field of its exact type is sent without the name of that type.</summary>
    [Id(6)]
    internal JobStatusInfo[]? JobArray { get; init; }

    internal SiloStatusInfo WithErrors(Func<string, string?> show) => this with
    {
        Jobs = Jobs?.Select(job => job.LastError is { } error ? job with { LastError = show(error) } : job).ToList(),
    };
}
