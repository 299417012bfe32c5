using System.Diagnostics.Metrics;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Backups;

/// <summary>What this silo knows of the scheduled backups, for its health check, its metrics and the console.</summary>
internal sealed class BackupWatch(IOptions<CasPaxosOptions> options, IServiceProvider services) : IHealthSource
{
    /// <summary>Short intervals need more than their own length to get over the death of a silo.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(1);

    private volatile BackupRecord? _record;

    public string Name => BackupHealth.Name;

    /// <summary>Null if this silo has no schedule, or has not read its record yet.</summary>
    public BackupHealth? Health => _record is { } record
        ? Describe(record, options.Value.BackupInterval, TimeProvider.System.GetUtcNow())
        : null;

    public static BackupHealth Describe(BackupRecord record, TimeSpan interval, DateTimeOffset now)
    {
        var age = TimeSpan.FromSeconds(Math.Max(0, (long)(now - (record.Good?.At ?? record.Since)).TotalSeconds));
        return new(record.Good?.At, age, record.Good?.OneMoment ?? false, IsOverdue: age > (2 * interval) + Grace)
        {
            LastAttemptFailed = record.FailedOn is not null,
        };
    }

    public void Show(BackupRecord record)
    {
        _record = record;
        services.GetService<HealthSources>()?.Add(this);
        Measure();
    }

    public void Measure()
    {
        if (Health is { } health)
        {
            BackupTelemetry.Measured(health.Age, options.Value.BackupInterval);
        }
    }

    /// <summary>It always reports a quorum, because the health of the register service shows that.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, []) { Backup = Health });
}

/// <summary>The metrics of scheduled backups. They belong to the meter of <see cref="Telemetry"/>.</summary>
internal static class BackupTelemetry
{
    private static readonly Meter Meter = new(Telemetry.Name);

    private static readonly Gauge<double> Age = Meter.CreateGauge<double>(
        "caspaxos.backup.age", "s", "The age of the last good scheduled backup; without one, that of the schedule.");

    private static readonly Gauge<double> Interval =
        Meter.CreateGauge<double>("caspaxos.backup.interval", "s", "The time between two scheduled backups.");

    private static readonly Counter<long> Failures =
        Meter.CreateCounter<long>("caspaxos.backup.failures", description: "Scheduled backups that have failed.");

    public static void Measured(TimeSpan age, TimeSpan interval)
    {
        Age.Record(age.TotalSeconds);
        Interval.Record(interval.TotalSeconds);
    }

    public static void Failed() => Failures.Add(1);
}
