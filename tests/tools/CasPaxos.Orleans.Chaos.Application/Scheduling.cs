using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>Durable jobs that are named by numbers. The requests are "NUMBER TIME" and "health".</summary>
internal sealed class Scheduling : IFeature
{
    public void Configure(ISiloBuilder silo)
    {
        silo.UseCasPaxosDurableJobs();
        if (Defaults.AreKept)
        {
            silo.Services.AddHealthChecks().AddCasPaxos();
            return;
        }

        silo.Configure<DurableJobsOptions>(static jobs =>
        {
            // Many shards begin and end, and Orleans gives up neither a shard nor a job.
            (jobs.ShardDuration, jobs.ShardCheckInterval) = (TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(2));
            (jobs.MaxAdoptedCount, jobs.ShardClaimRampUpDuration) = (int.MaxValue, TimeSpan.Zero);
            jobs.ShouldRetry = static (_, _) => DateTimeOffset.UtcNow.AddSeconds(1);
        });
    }

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        if (words is ["health"])
        {
            var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            return string.Join(' ', report.Entries.Values.Where(static entry => entry.Status != HealthStatus.Healthy)
                .Select(static entry => entry.Description));
        }

        var job = new ScheduleJobRequest
        {
            Target = services.GetRequiredService<IGrainFactory>().GetGrain<IJobGrain>(words[0][^1..]).GetGrainId(),
            JobName = words[0],
            DueTime = DateTimeOffset.Parse(words[1], CultureInfo.InvariantCulture),
        };
        await services.GetRequiredService<ILocalDurableJobManager>().ScheduleJobAsync(job, CancellationToken.None);
        return "";
    }
}

public interface IJobGrain : IGrainWithStringKey;

public sealed class JobGrain(Reporter reporter) : Grain, IJobGrain, IDurableJobHandler
{
    public async Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken)
    {
        while (await reporter.TellAsync(Features.Jobs, context.Job.Name) == Reporter.Linger)
        {
            await Task.Delay(TimeSpan.FromSeconds(2), attemptCancellationToken);
        }
    }
}
