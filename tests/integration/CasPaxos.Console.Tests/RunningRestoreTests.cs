using System.Collections.Concurrent;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Streams.Core;

#pragma warning disable ORLEANSEXP005

namespace CasPaxos.Console.Tests;

public interface ICrateGrain : IGrainWithStringKey
{
    Task SetAsync(string owner);

    Task ScheduleAsync(TimeSpan delay);
}

public sealed record CrateRow(string Id, string Owner);

public sealed class CrateDb(DbContextOptions<CrateDb> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddCasPaxos(typeof(CrateRow));
}

/// <summary>Reports each event and job with the state that it has then.</summary>
[ImplicitStreamSubscription("crates")]
public sealed class CrateGrain([PersistentState("owners")] IPersistentState<List<string>> owners)
    : Grain, ICrateGrain, IStreamSubscriptionObserver, IDurableJobHandler
{
    public Task SetAsync(string owner)
    {
        owners.State = [owner];
        return owners.WriteStateAsync();
    }

    public Task ScheduleAsync(TimeSpan delay) =>
        ServiceProvider.GetRequiredService<ILocalDurableJobManager>().ScheduleJobAsync(
            new ScheduleJobRequest { Target = this.GetGrainId(), JobName = "job", DueTime = DateTime.UtcNow + delay },
            CancellationToken.None);

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        ServiceProvider.GetRequiredService<CrateReports>() is { RunsJobs: true }
            ? ReportAsync(context.Job.Name)
            : throw new InvalidOperationException("The job is left to the restored cluster.");

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync((text, _) => ReportAsync(text));

    private Task ReportAsync(string text)
    {
        ServiceProvider.GetRequiredService<CrateReports>().Seen[$"{text} for {string.Concat(owners.State)}"] = true;
        return Task.CompletedTask;
    }
}

internal sealed record CrateReports(bool RunsJobs)
{
    public ConcurrentDictionary<string, bool> Seen { get; } = [];
}

/// <summary>A silo with all features restores its own new cluster, and goes on without a restart.</summary>
public sealed class RunningRestoreTests : IDisposable
{
    private const int Crates = 16;

    private readonly TestScope _scope = new();

    [Fact]
    public Task A_silo_delivers_the_events_and_runs_the_jobs_of_a_backup_on_its_states() =>
        RestoreAsync(queues: 4, isContinuous: false);

    [Fact]
    [Trait("Category", "Slow")]
    public Task The_new_silo_may_have_more_queues_and_back_up_into_the_same_place() =>
        RestoreAsync(queues: 8, isContinuous: true);

    public void Dispose() => _scope.Dispose();

    private static Task PublishAsync(TestSilo silo, string text) => Task.WhenAll(Enumerable.Range(0, Crates).Select(
        i => silo.Client.GetStreamProvider("events").GetStream<string>("crates", $"{i}").OnNextAsync(text)));

    private async Task RestoreAsync(int queues, bool isContinuous)
    {
        await FillAsync();
        var reports = new CrateReports(RunsJobs: true);
        var silo = await StartAsync(queues, reports);
        var (admin, registers) = (silo.Get<CasPaxosAdmin>(), silo.Get<IRegisterClient>());
        await silo.Get<IGrainView<CrateDb>>().CatchUpAsync();
        await Eventually.HoldsAsync(async () =>
            (await registers.ListAsync(new ListQuery(ReservedKeys.Logs))).Registers.Count > queues
            && ListBackups().DistinctBy(Path.GetDirectoryName).Count() == 2);

        var result = await admin.RestoreAsync(new(_scope.PathOf(isContinuous ? "place" : "backup")));
        await PublishAsync(silo, "new");

        Assert.Equal(0, result.Failed);
        string[] expected =
        [
            "job for owner 0",
            .. Enumerable.Range(0, Crates).SelectMany(i => new[] { $"old for owner {i}", $"new for owner {i}" }),
        ];
        await Eventually.ReachedAsync(
            () => Task.FromResult(string.Join(", ", expected.Except(reports.Seen.Keys))), static rest => rest is "");
        Assert.Equal(expected.Order(), reports.Seen.Keys.Order());
        await silo.Get<IGrainView<CrateDb>>().CatchUpAsync();
        await using (var view = await silo.Get<IGrainView<CrateDb>>().OpenAsync())
        {
            Assert.Equal(Crates, await view.Set<CrateRow>().CountAsync());
        }
    }

    /// <summary>Leaves backups with states, undelivered events, and a job that has not run.</summary>
    private async Task FillAsync()
    {
        await using var silo = await StartAsync(queues: 4, new(RunsJobs: false));
        var grains = silo.Client;
        await ((IControllable)silo.Services.GetRequiredKeyedService<IStreamProvider>("events"))
            .ExecuteCommand((int)PersistentStreamProviderCommand.StopAgents, null);
        await Task.WhenAll(
            Enumerable.Range(0, Crates).Select(i => grains.GetGrain<ICrateGrain>($"{i}").SetAsync($"owner {i}")));
        await PublishAsync(silo, "old");
        await grains.GetGrain<ICrateGrain>("0").ScheduleAsync(TimeSpan.FromSeconds(1));
        await silo.Get<CasPaxosAdmin>().BackupAsync(_scope.PathOf("backup"));

        // The next file may have been cut before.
        var files = ListBackups().Length;
        await Eventually.HoldsAsync(() => Task.FromResult(ListBackups().Length >= files + 2));
    }

    private string[] ListBackups() => Directory.GetFiles(
        Directory.CreateDirectory(_scope.PathOf("place")).FullName, "*.gz", SearchOption.AllDirectories);

    private Task<TestSilo> StartAsync(int queues, CrateReports reports) => _scope.StartSiloAsync(silo => silo
        .ConfigureServices(services => services.AddSingleton(reports).Configure<CasPaxosOptions>(options =>
        {
            (options.ContinuousBackup, options.BackupDirectory) = (_scope.PathOf("place"), _scope.PathOf("daily"));
            options.ContinuousBackupInterval = TimeSpan.FromSeconds(1);
        }))
        .AddCasPaxosGrainStorageAsDefault(options => options.ExpireAfter = TimeSpan.FromDays(30))
        .AddCasPaxosLogConsistencyProviderAsDefault().UseCasPaxosDurableJobs().UseTransactions()
        .Configure<DurableJobsOptions>(options =>
        {
            options.ShardDuration = TimeSpan.FromDays(36_500); // So that the test never meets its end.
            options.ShardCheckInterval = TimeSpan.FromHours(1);
            options.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1);
        })
        .AddCasPaxosStreams("events", options => options.Queues = queues)
        .AddCasPaxosView<CrateDb>("crates", version: 1, map => map.State<ICrateGrain, List<string>, CrateRow>(
            "owners", (id, owners) => [new(id.Key.ToString(), string.Concat(owners))])));
}
