using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Storage.Expiring;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Starts the clock and the sweep for registers with a time to live, once the cluster has had such a register. Until
/// then, it costs one read in five seconds.
/// </summary>
internal sealed class RegisterExpiry(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private volatile List<JobLoop>? _jobs;

    public void Participate(ISiloLifecycle lifecycle)
    {
        // This stage stops after that of the job below, which so can start no job later.
        lifecycle.Subscribe(
            nameof(RegisterExpiry),
            ServiceLifecycleStage.Active - 1,
            static _ => Task.CompletedTask,
            stop => Task.WhenAll((_jobs ?? []).Select(job => job.StopAsync(stop))));
        JobRunner.Of(services).Add(
            lifecycle, new("expiry start (registers)", Interval, StartIfUsedAsync) { StartsAtOnce = true });
    }

    private async Task StartIfUsedAsync(CancellationToken stop)
    {
        var registers = services.GetRequiredService<SiloRegisters>();
        var client = registers.Client;
        if (_jobs is not null || await client.Lifetimes.ReadAsync(stop) is null)
        {
            return;
        }

        var silo = new ExpirySilo(services) { Counts = services.GetRequiredService<SiloVersions>().HasService };
        var keeper = new ExpiryKeeper(
            ExpirySettings.OfRegisters, ExpiryRecords.OfRegisters(client), registers, silo, TimeProvider.System);
        var sweep = new ExpirySweep(keeper, registers, new RegisterChores(client));
        var logger = services.GetRequiredService<ILogger<ExpiryWatch>>();
        var health = services.GetService<HealthSources>();
        _jobs = new ExpiryWatch(keeper, sweep, TimeProvider.System, logger) { Health = health }
            .AddJobs(JobRunner.Of(services).Add, ExpiryHosting.PlaceSweep(silo, registers));
        _jobs.ForEach(static job => job.Start());
    }
}
