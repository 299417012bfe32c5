#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using System.Globalization;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Schedules numbered jobs for the next minute. Every acknowledged one must run.</summary>
internal sealed class JobWorkload : IWorkload
{
    public const string Jobs = "jobs";

    private const int DelaySecondsMax = 60;

    /// <summary>By name, when each job is due.</summary>
    private ConcurrentDictionary<string, DateTimeOffset> _acknowledged = [];
    private readonly ConcurrentDictionary<string, int> _runs = [];
    private Dictionary<string, DateTimeOffset> _backedUp = [];
    private int _sent;

    public string Name => Jobs;

    public void Configure(ISiloBuilder silo) =>
        silo.UseCasPaxosDurableJobs().Configure<DurableJobsOptions>(static jobs =>
        {
            // Many shards begin and end, and Orleans gives up neither a shard nor a job.
            (jobs.ShardDuration, jobs.ShardCheckInterval) = (TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(5));
            (jobs.MaxAdoptedCount, jobs.ShardClaimRampUpDuration) = (int.MaxValue, TimeSpan.Zero);
            jobs.ShouldRetry = static (_, _) => DateTimeOffset.UtcNow.AddSeconds(1);
        });

    public async Task<string> AnswerAsync(IServiceProvider services, string request)
    {
        var words = request.Split(' ');
        var job = new ScheduleJobRequest
        {
            Target = services.GetRequiredService<IGrainFactory>().GetGrain<IJobGrain>(words[0][^1..]).GetGrainId(),
            JobName = words[0],
            DueTime = DateTimeOffset.Parse(words[1], CultureInfo.InvariantCulture),
        };
        await services.GetRequiredService<ILocalDurableJobManager>().ScheduleJobAsync(job, CancellationToken.None);
        return "";
    }

    public void Observe(string text) => _runs.AddOrUpdate(text, 1, static (_, runs) => runs + 1);

    public Task RunAsync(Silos silos, CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
    {
        for (; !stop.IsCancellationRequested; await Task.Delay(100, CancellationToken.None))
        {
            var number = Interlocked.Increment(ref _sent);
            var due = DateTimeOffset.UtcNow.AddSeconds(number % DelaySecondsMax);
            if (await silos.AskAsync($"{number} {due:O}") is not null)
            {
                _acknowledged[$"{number}"] = due;
            }
        }
    }));

    /// <summary>Jobs that are not due soon are pending in the backup, and must run again after a restore.</summary>
    public void OnBackup() => _backedUp = _acknowledged
        .Where(static job => job.Value > DateTimeOffset.UtcNow.AddSeconds(DelaySecondsMax / 2.0)).ToDictionary();

    public void OnRestored()
    {
        _acknowledged = new(_backedUp);
        _runs.Clear();
    }

    public async Task<string> CheckAsync(Silos silos)
    {
        Expect.That(!_acknowledged.IsEmpty, "No job was acknowledged.");
        await Eventually.ReachedAsync(
            () => Task.FromResult(string.Join(", ", _acknowledged.Where(job => !_runs.ContainsKey(job.Key)).Take(20)
                .Select(static job => $"job {job.Key}, due at {job.Value:T}, has not run"))),
            static missing => missing.Length == 0);
        return $"{_acknowledged.Count:N0} acknowledged jobs have run, {_runs.Count(job => job.Value > 1):N0} of " +
            "them more than once.";
    }
}

public interface IJobGrain : IGrainWithStringKey;

public sealed class JobGrain(Witness witness) : Grain, IJobGrain, IDurableJobHandler
{
    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        witness.TellAsync(JobWorkload.Jobs, context.Job.Name);
}
