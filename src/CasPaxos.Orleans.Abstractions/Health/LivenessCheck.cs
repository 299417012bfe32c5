using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace CasPaxos.Orleans.Health;

/// <summary>Something that only a restart of the process can mend.</summary>
internal interface ILivenessSource
{
    /// <summary>Why the process must be restarted; null if it need not. The text names no places.</summary>
    string? Problem { get; }
}

/// <summary>
/// Healthy unless the silo of this process has ended. It ignores the slots: a restart does not help if they are down.
/// </summary>
internal sealed class LivenessCheck(IEnumerable<ILivenessSource> sources) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default) => Task.FromResult(
        sources.Select(static source => source.Problem).OfType<string>().FirstOrDefault() is { } problem
            ? new HealthCheckResult(context.Registration.FailureStatus, problem)
            : HealthCheckResult.Healthy("The process runs."));
}
