using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Backups;

/// <summary>The register by which silos agree on who writes the continuous backup, and where it goes on.</summary>
/// <param name="Since">When a silo first tried to write it.</param>
/// <param name="Chain">
/// It is kept in the cluster and not in the storage. So if all stores are put back together, it goes back with them.
/// </param>
internal sealed record ContinuousRecord(DateTimeOffset Since, ChainState Chain)
{
    /// <summary>The silo that writes. Each renewal changes the ETag of the record.</summary>
    public RunningBackup? Running { get; init; }

    /// <summary>Rises with each renewal. It falls only if all stores were put back together.</summary>
    public long Renewals { get; init; }

    /// <summary>The silo whose last step has failed; null if the last step has not.</summary>
    public string? FailedOn { get; init; }
}

/// <summary>What this silo knows of the continuous backup, for its health check, its metrics and the console.</summary>
internal sealed class ContinuousWatch(ContinuousSettings settings, IServiceProvider services) : IHealthSource
{
    private volatile Seen? _seen;

    public string Name => BackupHealth.ContinuousName;

    public BackupTelemetry Telemetry { get; } = BackupTelemetry.Of(HostEnvironment.Of(services));

    /// <summary>Null if this silo has no continuous backup, or has not read its record yet.</summary>
    public BackupHealth? Health
    {
        get
        {
            if (_seen is not var (record, since))
            {
                return null;
            }

            var good = record.Chain.Newest is { } at ? new GoodBackup(at, Silo: "", File: "", OneMoment: true) : null;
            return BackupWatch.Describe(
                new BackupRecord(record.Since) { Good = good, FailedOn = record.FailedOn },
                IntervalOf(record),
                TimeProvider.System.GetUtcNow(),
                TimeProvider.System.GetElapsedTime(since)) with
            {
                IsContinuous = true,
                Oldest = record.Chain.Oldest,
                Verified = record.Chain.Verified,
                IsBroken = record.Chain.IsBroken,
                DamagedFiles = record.Chain.DamagedFiles is > 0 and var damaged ? damaged : null,
                UndeletedFiles = record.Chain.UndeletedFiles is > 0 and var undeleted ? undeleted : null,
            };
        }
    }

    /// <summary>True if too few replicas have a journal or a change log for restore points between the bases.</summary>
    public bool HasOnlyBases => _seen?.Record.Chain.OnlyBases == true;

    public void Show(ContinuousRecord record)
    {
        _seen = _seen is { } seen && seen.Record.Chain.Newest == record.Chain.Newest
            ? seen with { Record = record }
            : new(record, TimeProvider.System.GetTimestamp());
        services.GetService<HealthSources>()?.Add(this);
        Measure();
    }

    public void Measure()
    {
        if (_seen is { } seen && Health is { } health)
        {
            Telemetry.MeasuredContinuous(health.Age, IntervalOf(seen.Record));
        }
    }

    /// <summary>It always reports a quorum, because the health of the register service shows that.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Backup = Health });

    private TimeSpan IntervalOf(ContinuousRecord record) =>
        record.Chain.OnlyBases ? settings.Chain.FullInterval : settings.Chain.Interval;

    private sealed record Seen(ContinuousRecord Record, long NewestSince);
}
