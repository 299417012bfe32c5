using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Orleans.Health;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>The background work of expiry on one silo: the clock, the renewals and the sweep.</summary>
internal sealed partial class ExpiryWatch(StateExpiry expiry, TimeProvider time, ILogger logger) : IHealthSource
{
    /// <summary>Each start of a silo stops the clock for a moment, and each outage fails a step.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan LogAgain = TimeSpan.FromMinutes(10);

    private long? _restsSince;
    private volatile string? _rest;
    private volatile string? _sweepProblem;

    /// <summary>Has this watch only while it has something to say. Null if the silo has no health check.</summary>
    public HealthSources? Health { get; init; }

    public string Name => $"expiry of {Storage}";

    private string Storage => expiry.Keeper.Settings.Storage;

    private string? Warning => _rest is { } rest ? $"No state expires now. {rest}" : _sweepProblem;

    /// <summary>It always reports a quorum, because other sources show that.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Expiry = Warning });

    /// <summary>The three are separate, so that neither a long sweep nor many renewals hold up the others.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(
        RepeatAsync("read its clock", LookAsync, stop),
        RepeatAsync("renew the states of active grains", expiry.RenewHeldAsync, stop),
        RepeatAsync("sweep", SweepAsync, stop, isLasting => _sweepProblem = isLasting
            ? "The sweep for expired states keeps failing. Log event 4022 says why."
            : null));

    private async Task<string?> LookAsync(CancellationToken stop)
    {
        await expiry.Keeper.LookAsync(stop);
        var record = expiry.Keeper.Last!;
        var rest = expiry.Keeper.FindRest(record)
            ?? (expiry.Keeper.LacksTeam ? "The states cannot be listed. A team may have no quorum." : null);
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

        return null;
    }

    private async Task<string?> SweepAsync(CancellationToken stop)
    {
        if (await expiry.Sweep.RunAsync(stop) is { } counts && counts.Deleted + counts.Failed > 0)
        {
            LogSwept(Storage, counts.Deleted, counts.Expiring, counts.Failed);
        }

        return null;
    }

    /// <param name="what">Names the work for the log.</param>
    /// <param name="work">Returns its failure, or throws it.</param>
    /// <param name="stop">Ends the work.</param>
    /// <param name="report">Learns after each time whether the work has failed for long.</param>
    private async Task RepeatAsync(
        string what, Func<CancellationToken, Task<string?>> work, CancellationToken stop, Action<bool>? report = null)
    {
        var step = TimeSpan.FromMilliseconds(expiry.Keeper.Settings.Step);
        var (failingSince, loggedAt) = (default(long?), default(long?));
        while (await TryAsync(work, stop) is var problem && !stop.IsCancellationRequested)
        {
            failingSince = problem is null ? null : failingSince ?? time.GetTimestamp();
            report?.Invoke(failingSince is { } since && time.GetElapsedTime(since) >= Tolerance);
            if (problem is not null && (loggedAt is not { } at || time.GetElapsedTime(at) >= LogAgain))
            {
                loggedAt = time.GetTimestamp();
                LogFailed(Storage, what, problem);
            }

            await Task.Delay(step, time, stop).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private static async Task<string?> TryAsync(Func<CancellationToken, Task<string?>> work, CancellationToken stop)
    {
        try
        {
            return stop.IsCancellationRequested ? null : await work(stop);
        }
#pragma warning disable CA1031 // If the renewals ended, states in use would be deleted.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return failure.Message;
        }
    }

    [LoggerMessage(4020, LogLevel.Warning, "Storage {Name}: no state expires now. {Reason}")]
    private partial void LogRests(string name, string reason);

    [LoggerMessage(4021, LogLevel.Information, "Storage {Name}: states expire again.")]
    private partial void LogGoesOn(string name);

    [LoggerMessage(4022, LogLevel.Warning, "Storage {Name}: expiry could not {Work}, and tries again. {Reason}")]
    private partial void LogFailed(string name, string work, string reason);

    [LoggerMessage(4023, LogLevel.Information,
        "Storage {Name}: {Deleted} states have expired, {Expiring} are not due yet, and {Failed} could not be read " +
        "or changed.")]
    private partial void LogSwept(string name, long deleted, long expiring, long failed);
}
