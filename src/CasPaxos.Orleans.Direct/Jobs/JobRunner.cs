using System.Collections.Immutable;
using CasPaxos.Orleans.Health;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Owns the background jobs of a silo, and reports them to the status and the health check. Each job has its own loop,
/// so one that hangs or fails delays no other. Safe for concurrent use.
/// </summary>
internal sealed class JobRunner(TimeProvider time, TaskScheduler scheduler, ILogger logger) : IHealthSource, IDisposable
{
    private readonly Lock _gate = new();
    private ImmutableArray<JobLoop> _loops = [];
    private bool _isInHealthCheck;

    /// <summary>Asked late, because the other sources may need this object.</summary>
    public Func<HealthSources?> FindHealth { get; init; } = static () => null;

    public string Name => JobStatusInfo.HealthName;

    /// <summary>The jobs that run on this silo now.</summary>
    public JobStatusInfo[] Describe() => [.. _loops.Select(static loop => loop.Describe()).OfType<JobStatusInfo>()];

    public static void AddTo(IServiceCollection services) => services.TryAddSingleton(Create);

    /// <summary>Returns the runner of a silo, or a new one for a provider that was made outside of a silo.</summary>
    public static JobRunner Of(IServiceProvider services) => services.GetService<JobRunner>() ?? Create(services);

    /// <summary>Adds a job that the caller starts and stops.</summary>
    public JobLoop Add(BackgroundJob job)
    {
        var loop = new JobLoop(job, time, scheduler, logger, UpdateHealth) { HasServices = HasServices };
        ImmutableInterlocked.Update(ref _loops, static (all, one) => all.Add(one), loop);
        return loop;
    }

    /// <summary>Adds a job that starts and stops with a stage of the silo.</summary>
    public JobLoop Add(ISiloLifecycle lifecycle, BackgroundJob job, int stage = ServiceLifecycleStage.Active)
    {
        var loop = Add(job);
        lifecycle.Subscribe($"CasPaxos job '{job.Name}'", stage, StartAsync, loop.StopAsync);
        return loop;

        Task StartAsync(CancellationToken cancellationToken)
        {
            loop.Start();
            return Task.CompletedTask;
        }
    }

    /// <summary>It always reports a quorum, because a failing job must not take the silo out of service.</summary>
    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken)
    {
        var warnings = Describe().Where(static job => job.NeedsAttention).Select(static job => job.Warning).ToList();
        return Task.FromResult(
            new RegisterHealth(HasQuorum: true, []) { Jobs = warnings is [] ? null : string.Join(' ', warnings) });
    }

    /// <summary>Ends all jobs, even if the silo was never stopped.</summary>
    public void Dispose()
    {
        foreach (var loop in _loops)
        {
            loop.Cancel();
        }
    }

    /// <summary>Uses the machine's clock. A <see cref="TimeProvider"/> among the services may be a test's.</summary>
    private static JobRunner Create(IServiceProvider services) =>
        new(TimeProvider.System, TaskScheduler.Default, services.GetRequiredService<ILogger<JobRunner>>())
        {
            FindHealth = services.GetService<HealthSources>,
        };

    private bool HasServices()
    {
        try
        {
            FindHealth();
            return true;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>The health check has an entry for jobs only while one of them needs attention.</summary>
    private void UpdateHealth()
    {
        lock (_gate)
        {
            var isFailing = _loops.Any(static loop => loop.NeedsAttention);
            if (isFailing)
            {
                FindHealth()?.Add(this);
            }
            else if (_isInHealthCheck)
            {
                FindHealth()?.Remove(this);
            }

            _isInHealthCheck = isFailing;
        }
    }
}
