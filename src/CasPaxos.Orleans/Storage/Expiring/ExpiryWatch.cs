using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Health;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>The background work of expiry on one silo: the clock, the renewals and the sweep.</summary>
internal sealed partial class ExpiryWatch(ExpiryKeeper keeper, ExpirySweep sweep, TimeProvider time, ILogger logger)
    : IHealthSource
{
    /// <summary>Each start of a silo stops the clock for a moment.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(10);

    private long? _restsSince;
    private volatile string? _rest;
    private JobLoop? _sweep;

    /// <summary>Renews the states of active grains; null for registers, which no use renews.</summary>
    public StateExpiry? States { get; init; }

    /// <summary>Has this watch only while it has something to say. Null if the silo has no health check.</summary>
    public HealthSources? Health { get; init; }

    public string Name => $"expiry of {Storage}";

    private string Storage => keeper.Settings.Storage;

    private string? Warning => _rest is { } rest ? $"No {(States is null ? "register" : "state")} expires now. {rest}"
        : _sweep?.IsFailing == true ? "The background scan for expired states keeps failing. Log event 4022 says why."
        : null;

    /// <summary>It always reports a quorum, because other sources show that.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Expiry = Warning });

    /// <summary>Adds separate jobs, so that neither a long sweep nor many renewals hold up the others.</summary>
    /// <param name="add">Gives a job to the runner.</param>
    /// <param name="sweeper">The silo that sweeps.</param>
    public List<JobLoop> AddJobs(Func<BackgroundJob, JobLoop> add, JobPlace sweeper) =>
    [
        add(JobOf("clock", "read its clock", LookAsync)),
        .. States is null ? [] : new[] { add(JobOf("renewals", "renew the states of active grains", RenewAsync)) },
        _sweep = add(JobOf("sweep", "sweep", SweepAsync) with { Place = sweeper, StandBy = sweep.Forget }),
    ];

    private BackgroundJob JobOf(string name, string work, Func<CancellationToken, Task> runAsync) =>
        new($"expiry {name} ({Storage})", TimeSpan.FromMilliseconds(keeper.Settings.Step), runAsync)
        {
            StartsAtOnce = true,
            LogFailure = failure => LogFailed(failure, Storage, work, failure.Message),
            LogsOutages = true,
        };

    private async Task LookAsync(CancellationToken stop)
    {
        await keeper.LookAsync(stop);
        var record = keeper.Last!;
        var rest = keeper.FindRest(record)
            ?? (keeper.LacksTeam ? "The states cannot be listed. A shard may have no quorum." : null);
        _restsSince = rest is null ? null : _restsSince ?? time.GetTimestamp();

        // A move is planned, and has a status of its own.
        var isNews = record.Pause != ExpiryPause.None
            || (!record.Settings.IsMoving && _restsSince is { } since && time.GetElapsedTime(since) >= Tolerance);
        var (before, now) = (_rest, _rest = isNews ? rest : null);
        if (now is not null && now != before)
        {
            LogRests(Storage, now);
        }
        else if (now is null && before is not null)
        {
            LogGoesOn(Storage);
        }

        if (Warning is null)
        {
            Health?.Remove(this);
        }
        else
        {
            Health?.Add(this);
        }
    }

    private async Task SweepAsync(CancellationToken stop)
    {
        if (await sweep.RunAsync(stop) is { } counts && counts.Deleted + counts.Failed > 0)
        {
            LogSwept(Storage, counts.Deleted, counts.Expiring, counts.Failed);
        }
    }

    private async Task RenewAsync(CancellationToken stop)
    {
        if (await States!.RenewHeldAsync(stop) is { } problem)
        {
            throw new GrainStateUnavailableException(problem);
        }
    }

    [LoggerMessage(4020, LogLevel.Warning, "Storage {Name}: no state expires now. {Reason}")]
    private partial void LogRests(string name, string reason);

    [LoggerMessage(4021, LogLevel.Information, "Storage {Name}: states expire again.")]
    private partial void LogGoesOn(string name);

    [LoggerMessage(4022, LogLevel.Warning, "Storage {Name}: expiry could not {Work}, and tries again. {Reason}")]
    private partial void LogFailed(Exception failure, string name, string work, string reason);

    [LoggerMessage(4023, LogLevel.Information,
        "Storage {Name}: {Deleted} states have expired, {Expiring} are not due yet, and {Failed} could not be read " +
        "or changed.")]
    private partial void LogSwept(string name, long deleted, long expiring, long failed);
}
