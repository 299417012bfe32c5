using System.Text.Json.Serialization;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Health;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace CasPaxos.Silo;

/// <summary>The response of <c>/health/ready</c>.</summary>
/// <param name="Ready">True if this silo can execute operations.</param>
/// <param name="Status">The result of the library's health check: Healthy, Degraded or Unhealthy.</param>
/// <param name="Draining">True if the silo is about to stop.</param>
/// <param name="Problem">What is wrong, or why the state of the slots is unknown; null if nothing is wrong.</param>
/// <param name="ClusterId">The id of the cluster of acceptors.</param>
/// <param name="Epoch">The epoch of the configuration.</param>
/// <param name="Slots">The slots, in their order.</param>
internal sealed record ReadinessReport(
    bool Ready,
    string Status,
    bool Draining,
    string? Problem,
    Guid? ClusterId,
    long? Epoch,
    IReadOnlyList<SlotHealth>? Slots)
{
    private const string StoreProblem = "A store or a certificate needs attention; the silos' logs say why.";
    private const string EvictionProblem = "An eviction is refused, so grains may be unavailable; the log says why.";

    /// <summary>True if one more node may stop.</summary>
    public bool MayStop => StopObstacle is null;

    /// <summary>Why no node may stop; null if one may.</summary>
    public string? StopObstacle { get; init; }

    /// <summary>What needs attention soon: the disks and certificates of nodes, and those of this silo.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The scheduled backups; null if this silo has no schedule.</summary>
    public BackupHealth? Backup { get; init; }

    /// <summary>The continuous backup; null if this silo has none.</summary>
    public BackupHealth? ContinuousBackup { get; init; }

    /// <summary>The teams; null unless there are several.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<TeamHealth>? Teams { get; init; }

    /// <summary>What is wrong with this silo's clock. It is among the warnings too.</summary>
    private string? ClockWarning { get; init; }

    /// <summary>Which background jobs keep failing. It is among the warnings too.</summary>
    private string? JobWarning { get; init; }

    /// <summary>Which replicas the cluster lacks. It is among the warnings too.</summary>
    private string? ReplicaWarning { get; init; }

    /// <summary>Which silos are not evicted, with their names. It is among the warnings too.</summary>
    private string? EvictionWarning { get; init; }

    /// <summary>The part for callers without rights: it contains no messages of databases or sockets.</summary>
    public ReadinessReport WithoutPlaces() => this with
    {
        Problem = FindPublicProblem(),
        Warnings = [.. Warnings.Select(warning => warning == EvictionWarning ? EvictionProblem : warning)],
        Slots = Slots?.Select(slot => slot with
        {
            Problem = slot.Reachable ? null : PublicProblems.NotServing,
            Store = slot.Store?.WithoutPlaces(),
        }).ToList(),
        Teams = TeamHealth.WithoutPlaces(Teams),
    };

    /// <summary>Runs the checks that are tagged for readiness, and asks whether a node may stop.</summary>
    public static async Task<ReadinessReport> ReadAsync(
        HealthCheckService health,
        ReadinessCheck readiness,
        IEnumerable<ICertificateSource> certificates,
        CancellationToken stopping,
        CancellationToken cancellationToken)
    {
        var checks = await health.CheckHealthAsync(
            static check => check.Tags.Contains(CasPaxosHealthChecksBuilderExtensions.ReadyTag), cancellationToken);

        // This comes second, because an older look could allow a stop beside a replica that the report shows as lost.
        var obstacle = await readiness.FindStopObstacleAsync(cancellationToken);
        return Of(checks, stopping.IsCancellationRequested, certificates.FindFirst()) with { StopObstacle = obstacle };
    }

    /// <param name="report">The results of the checks that are tagged for readiness.</param>
    /// <param name="draining">True if the silo is about to stop.</param>
    /// <param name="certificate">The certificate of this silo that expires first; null for none.</param>
    private static ReadinessReport Of(HealthReport report, bool draining, CertificateInUse? certificate)
    {
        var now = TimeProvider.System.GetUtcNow();
        var problems = report.Entries.Values.Where(entry => entry.Status != HealthStatus.Healthy);
        var (service, backup) = (Find(ServiceHealth.ServiceName), Find(BackupHealth.Name)?.Backup);
        var (clock, continuous) = (Find(ClockHealth.Name)?.Clock?.Warning, Find(BackupHealth.ContinuousName)?.Backup);
        var jobs = Find(JobStatusInfo.HealthName)?.Jobs;
        var replicas = Find("replicas")?.Replicas;
        var evictions = Find(RegisterHealth.EvictionsName)?.Evictions;
        var problem = string.Join(' ', problems.Select(entry => entry.Description));
        return new ReadinessReport(
            report.Status != HealthStatus.Unhealthy,
            report.Status.ToString(),
            draining,
            problem == "" ? null : problem,
            service?.ClusterId,
            service?.Epoch,
            service?.Slots)
        {
            Backup = backup,
            ContinuousBackup = continuous,
            ClockWarning = clock,
            JobWarning = jobs,
            ReplicaWarning = replicas,
            EvictionWarning = evictions,
            Teams = service?.Teams,
            Warnings =
            [
                .. (service?.Slots ?? []).Select(slot => NodeTable.FindWarning(slot.Slot, slot.Store, now))
                    .Append(certificate?.FindWarning(now))
                    .Append(clock)
                    .Append(jobs)
                    .Append(replicas)
                    .Append(evictions)
                    .Append(backup is { NeedsAttention: true } ? $"{backup}" : null)
                    .Append(continuous is { NeedsAttention: true } ? $"{continuous}" : null).OfType<string>(),
            ],
        };

        RegisterHealth? Find(string name) => report.Entries.Values
            .Select(entry => entry.Data.GetValueOrDefault(name)).OfType<RegisterHealth>().FirstOrDefault();
    }

    private string? FindPublicProblem()
    {
        if (Problem is null || Draining)
        {
            return null;
        }

        var lost = (Slots ?? []).Where(slot => !slot.Reachable)
            .Select(slot => $"Replica {slot.Slot}: {PublicProblems.NotServing}").ToList();
        return lost.Count > 0 ? string.Join(' ', TeamHealth.ProblemsOf(Teams).Concat(lost))
            : ClockWarning is not null && (Ready || Slots is [_, ..]) ? ClockWarning
            : Ready && Backup is { Degrades: true } ? $"{Backup}"
            : Ready && ContinuousBackup is { Degrades: true } ? $"{ContinuousBackup}"
            : Ready && JobWarning is not null ? JobWarning
            : Ready && ReplicaWarning is not null ? ReplicaWarning
            : Ready || Slots is [_, ..] ? StoreProblem
            : PublicProblems.NoQuorum;
    }
}
