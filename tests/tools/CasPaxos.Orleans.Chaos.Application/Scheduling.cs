using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>Durable jobs that are named by numbers. The request is "NUMBER TIME".</summary>
internal sealed class Scheduling : IFeature
{
    public void Configure(ISiloBuilder silo) =>
        silo.UseCasPaxosDurableJobs().Configure<DurableJobsOptions>(static jobs =>
        {
            // Many shards begin and end, and Orleans gives up neither a shard nor a job.
            (jobs.ShardDuration, jobs.ShardCheckInterval) = (TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(2));
            (jobs.MaxAdoptedCount, jobs.ShardClaimRampUpDuration) = (int.MaxValue, TimeSpan.Zero);
            jobs.ShouldRetry = static (_, _) => DateTimeOffset.UtcNow.AddSeconds(1);
        });

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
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

public sealed class JobGrain(Witness witness) : Grain, IJobGrain, IDurableJobHandler
{
    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        witness.TellAsync(Features.Jobs, context.Job.Name);
}
