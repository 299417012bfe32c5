#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using System.Net;
using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Jobs;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Journals.Tests;

public interface IChoreGrain : IGrainWithStringKey;

/// <summary>Fails while its silo says so.</summary>
public sealed class ChoreGrain : Grain, IChoreGrain, IDurableJobHandler
{
    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken)
    {
        var chores = ServiceProvider.GetRequiredService<Chores>();
        chores.Done.Enqueue(chores.Fail ? throw new IOException("The printer is on fire.") : context.Job.Name);
        return Task.CompletedTask;
    }
}

internal sealed class Chores
{
    public bool Fail { get; set; } = true;

    public ConcurrentQueue<string> Done { get; } = [];
}

/// <summary>Orleans gives jobs up, the silo reports it, and an operator resumes them.</summary>
public sealed class GivenUpJobTests : IDisposable
{
    private readonly string _storage = JournalSilos.NewKey();
    private readonly int _port = FreePorts.Next();
    private readonly RegisterClient _registers = new MemoryLogs().Registers;
    private readonly RecordingLogger _log = new();
    private readonly Chores _chores = new();

    private LogClient Logs => new(_registers);

    [Fact]
    public async Task A_poisoned_shard_is_reported_also_after_a_restart_and_runs_when_it_is_resumed()
    {
        await using (var first = await StartAsync(static (_, _) => DateTimeOffset.UtcNow.AddSeconds(0.1)))
        {
            await ScheduleAsync(first, "pay");
        }

        // The next silo is the successor of this owner, which is the fourth that has died.
        var released = await ShardAsync();
        await Logs.GetLog(released.Log.Name).SetMetadataAsync(new Dictionary<string, string>(released.Log.Metadata)
        {
            ["DurableJobsOwner"] = SiloAddress.New(IPAddress.Loopback, _port, generation: 1).ToParsableString(),
            ["DurableJobsAdoptedCount"] = "3",
        });
        _chores.Fail = false;
        await using (var second = await StartAsync())
        {
            await ReportedAsync(second, poisoned: 1, failed: 0);
        }

        await using var third = await StartAsync();
        await ReportedAsync(third, poisoned: 1, failed: 0);
        Assert.Equal((2, 0), (_log.Ids.Count(id => id == 4960), _chores.Done.Count));

        await new ShardCatalog(Logs).ResumeAsync(await ShardAsync(), default);

        await Eventually.HoldsAsync(() => Task.FromResult(_chores.Done.Contains("pay")));
        await ReportedAsync(third, poisoned: 0, failed: 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Jobs_without_retries_are_reported_until_they_are_cancelled_or_resumed(bool policyThrows)
    {
        await using var silo = await StartAsync((attempt, _) => attempt.DequeueCount < 2 ? DateTimeOffset.UtcNow
            : policyThrows ? throw new FormatException()
            : null);
        var cancelled = await ScheduleAsync(silo, "cancelled");
        await ScheduleAsync(silo, "resumed");
        await ReportedAsync(silo, poisoned: 0, failed: 2);
        Assert.Contains(_log.Messages, line => line.Contains($"'cancelled' ({cancelled.Id})")
            && line.Contains("after 2 attempts") && line.Contains($"resume {cancelled.ShardId}"));

        Assert.True(await silo.Services.GetRequiredService<ILocalDurableJobManager>().CancelAsync(cancelled, default));
        await ReportedAsync(silo, poisoned: 0, failed: 1);
        _chores.Fail = false;
        var shard = await ShardAsync();
        await new ShardCatalog(Logs).ResumeAsync(shard, default);

        await Eventually.HoldsAsync(() => Task.FromResult(!_chores.Done.IsEmpty));
        await ReportedAsync(silo, poisoned: 0, failed: 0);
        Assert.Equal(["resumed"], _chores.Done);
        Assert.Equal(shard.Owner, (await ShardAsync()).Owner);
    }

    [Fact]
    public async Task A_resume_from_an_outdated_listing_does_not_take_a_shard_from_its_new_owner()
    {
        var log = Logs.GetLog("orleans/journals/s/Default/jobs/shards/1");
        await log.CreateAsync(new Dictionary<string, string> { ["DurableJobsPoisoned"] = "True" });
        var listed = await ShardAsync();
        await log.SetMetadataAsync(new Dictionary<string, string> { ["DurableJobsOwner"] = "next" });

        var found = await new ShardCatalog(Logs).ResumeAsync(listed, default);

        Assert.Equal((false, "next"), (found!.HasGivenUp, (await ShardAsync()).Owner));
    }

    public void Dispose() => _log.Dispose();

    private static Task<DurableJob> ScheduleAsync(TestSilo silo, string name) =>
        silo.Services.GetRequiredService<ILocalDurableJobManager>().ScheduleJobAsync(
            new() { Target = GrainId.Create("chore", name), JobName = name, DueTime = DateTimeOffset.UtcNow }, default);

    private async Task<StoredShard> ShardAsync() =>
        (await new ShardCatalog(Logs).ListAsync(default).SingleAsync()).Shard;

    private async Task ReportedAsync(TestSilo silo, int poisoned, int failed)
    {
        var jobs = silo.Services.GetRequiredService<JobRunner>();
        await Eventually.ReachedAsync(
            () => Task.FromResult(jobs.Describe().Single(job => job.Name == $"durable jobs ({_storage})")),
            job => (job.PoisonedShards, job.FailedDurableJobs) == (poisoned, failed));
        Assert.Equal((poisoned, failed), (Measure(silo, "poisoned_shards"), Measure(silo, "failed")));
        var health = await Eventually.ReachedAsync(
            async () => (await silo.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync())
                .Entries["caspaxos-ready"],
            entry => entry.Description!.Contains("caspaxos durable-jobs list") == (poisoned + failed > 0));
        Assert.True(poisoned + failed == 0 || health.Status == HealthStatus.Degraded, health.Description);
    }

    private int Measure(TestSilo silo, string name) =>
        (int)HostMetrics.Observe($"caspaxos.durable_jobs.{name}", silo.Services)
            .Single(one => _storage.Equals(one["storage"])).Value;

    private Task<TestSilo> StartAsync(Func<IJobRunContext, Exception, DateTimeOffset?>? policy = null) =>
        TestSilo.StartAsync(new() { Store = new TestStore.Custom(), Configure = silo => Configure(silo, policy) });

    private void Configure(ISiloBuilder silo, Func<IJobRunContext, Exception, DateTimeOffset?>? policy)
    {
        silo.UseLocalhostClustering(_port, gatewayPort: 0, serviceId: "s")
            .AddCasPaxosJournalStorage().AddCasPaxosJournalStorage(_storage).UseJournaledDurableJobs();
        silo.Services.AddSingleton<IRegisterClient>(_registers).AddSingleton(_chores)
            .AddSingleton<ILoggerProvider>(_log).AddHealthChecks().AddCasPaxos();
        silo.Services.PostConfigure<DurableJobsOptions>(options =>
        {
            options.ActiveProviderName = _storage;
            options.ShardDuration = TimeSpan.FromDays(36_500); // So that the test never meets its end.
            options.ShardCheckInterval = TimeSpan.FromHours(1);
            options.ShouldRetry = policy ?? options.ShouldRetry;
        });
    }
}
