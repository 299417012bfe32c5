namespace CasPaxos.Orleans.Direct;

/// <summary>Work that a <see cref="JobRunner"/> repeats.</summary>
/// <param name="Name">Its name in the status, the health check and the log.</param>
/// <param name="Interval">The time from the end of one run to the next; 0 turns the job off.</param>
/// <param name="RunAsync">One run. It reports a failure by throwing.</param>
internal sealed record BackgroundJob(string Name, TimeSpan Interval, Func<CancellationToken, Task> RunAsync)
{
    public JobPlace Place { get; init; } = JobPlace.EverySilo;

    /// <summary>Returns false to skip a run, which then counts neither as a success nor as a failure.</summary>
    public Func<bool> IsDue { get; init; } = static () => true;

    /// <summary>Called instead of a run while another silo has the job.</summary>
    public Action? StandBy { get; init; }

    /// <summary>False to wait for one interval before the first run.</summary>
    public bool StartsAtOnce { get; init; }

    /// <summary>Replaces the interval after each run; null to keep it. It must not throw.</summary>
    public Func<TimeSpan>? NextInterval { get; init; }

    /// <summary>The job keeps failing if all its runs have failed for so long.</summary>
    public TimeSpan Tolerance { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Writes the job's own log event for a failure; null for that of the runner.</summary>
    public Action<Exception>? LogFailure { get; init; }

    /// <summary>True to log a missing quorum at once. Otherwise that is left to the health check.</summary>
    public bool LogsOutages { get; init; }

    /// <summary>Adds what only the job knows to its status. Any thread may call it.</summary>
    public Func<JobStatusInfo, JobStatusInfo> AddFigures { get; init; } = static status => status;
}

/// <summary>
/// Which silos run a job. Nothing stops a silo that was paused, so every job must be safe on two silos at a time.
/// </summary>
/// <param name="Name">The name in the status.</param>
/// <param name="IsHere">Asked before each run.</param>
internal sealed record JobPlace(string Name, Func<bool> IsHere)
{
    public static JobPlace EverySilo { get; } = new("every silo", static () => true);

    /// <summary>
    /// Every silo polls a <see cref="JobLease{T}"/>. A poll is no success of the work, so the holder calls
    /// <see cref="JobLoop.Report"/>.
    /// </summary>
    public static JobPlace Lease { get; } = new("lease", static () => true);

    /// <summary>One silo for the whole cluster: see <see cref="RegisterHost.Caretaker"/>.</summary>
    public static JobPlace Caretaker(Func<bool> isHere) => new("caretaker", isHere);
}
