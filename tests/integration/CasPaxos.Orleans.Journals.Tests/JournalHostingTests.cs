#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Journals.Tests;

public interface IErrandGrain : IGrainWithStringKey
{
    Task ScheduleAsync(string name, DateTimeOffset due);
}

/// <summary>Runs jobs only on silos that have a list for them. Elsewhere they stay pending.</summary>
public sealed class ErrandGrain(ILocalDurableJobManager jobs) : Grain, IErrandGrain, IDurableJobHandler
{
    public Task ScheduleAsync(string name, DateTimeOffset due) => jobs.ScheduleJobAsync(
        new ScheduleJobRequest { Target = this.GetGrainId(), JobName = name, DueTime = due }, CancellationToken.None);

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken)
    {
        ServiceProvider.GetRequiredService<ConcurrentQueue<string>>().Enqueue(context.Job.Name);
        return Task.CompletedTask;
    }
}

public sealed class JournalHostingTests
{
    [Fact]
    public async Task A_silo_without_registers_or_with_wrong_settings_does_not_start()
    {
        var start = JournalSilos.StartSiloAsync(registers: null, silo => silo
            .AddCasPaxosLogConsistencyProvider("events", options => options.SnapshotEvents = -1)
            .UseCasPaxosDurableJobs(options => options.CompactionBytes = 0));

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => start);

        Assert.All(
            ["SnapshotEvents", "CompactionBytes", "no register service"],
            part => Assert.Contains(part, refusal.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_silo_with_wrong_settings_for_trimming_does_not_start()
    {
        var start = JournalSilos.StartSiloAsync(null, silo => silo.AddCasPaxosLogConsistencyProviderAsDefault(options =>
        {
            (options.KeepEvents, options.KeepEventsFor, options.SnapshotEvents) = (0, TimeSpan.FromSeconds(30), 0);
            options.FormerSerializers.Add(" ");
        }));

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => start);

        Assert.All(
            ["0 is below 1", "00:00:30 is outside 00:01:00", "a trim needs one", "FormerSerializers"],
            part => Assert.Contains(part, refusal.Message, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Events_collections_and_jobs_in_databases_survive_the_loss_of_a_server_and_of_the_silo()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.StartAsync();
        await using (var first = await StartAsync(done: null))
        {
            await first.Tally("t", "Default").AddAsync(Tallies.Range(0, 3000));
            await first.Client.GetGrain<IShelfGrain>("s").PutAsync("name", "value");
            await first.Client.GetGrain<IErrandGrain>("e").ScheduleAsync("job", DateTimeOffset.UtcNow);
            var registers = new RegisterClient(postgres.Cluster.Configuration, postgres.Cluster.Acceptors);
            await JournalSilos.SnapshotAsync(JournalSilos.LogOf(registers, first.Tally("t", "Default")), 3000);
        }

        await postgres.Servers[1].KillAsync();
        var done = new ConcurrentQueue<string>();
        await using var second = await StartAsync(done);

        var seen = await second.Tally("t", "Default").LookAsync();
        Assert.Equal((3000, 0), (seen.Version, seen.Applied));
        Assert.Equal([5, 6], await second.Tally("t", "Default").RetrieveAsync(5, 7));
        Assert.Equal("value", (await second.Client.GetGrain<IShelfGrain>("s").AllAsync())["name"]);
        await Eventually.HoldsAsync(() => Task.FromResult(done.Contains("job")));

        Task<TestSilo> StartAsync(ConcurrentQueue<string>? done) => JournalSilos.StartSiloAsync(null, silo => silo
            .AddCasPaxosLogConsistencyProviderAsDefault(options => Use(options)).UseCasPaxosDurableJobs(Use)
            .Configure<DurableJobsOptions>(jobs => jobs.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1))
            .Services.AddSingleton(_ => done!));

        void Use(DirectRegisterOptions options) =>
            postgres.ConnectionStrings.ToList().ForEach(options.ConnectionStrings.Add);
    }
}
