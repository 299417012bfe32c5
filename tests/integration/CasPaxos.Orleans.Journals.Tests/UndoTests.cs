#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>What active grains and running jobs do when an import replaces their logs.</summary>
[Collection(nameof(JournalSilos))]
public sealed class UndoTests(JournalSilos silos)
{
    private readonly string _key = JournalSilos.NewKey();

    [Fact]
    public async Task An_active_grain_continues_from_the_file_although_its_log_is_at_the_same_index_again()
    {
        var (first, second) = (silos.First.Tally(_key), silos.Second.Tally(_key));
        await first.AddAsync(1);
        var log = JournalSilos.LogOf(silos.Registers, first);
        var undo = await Undo.PrepareAsync(silos.Registers, log.Name);
        await first.AddAsync(2);
        await undo.ImportAsync();
        await second.AddAsync(3);

        Assert.False(await first.TryAddAsync(4));
        await first.AddAsync(5);

        Assert.Equal([1, 3, 5], (await first.LookAsync()).Numbers);
        Assert.Equal([1, 3, 5], await first.RetrieveAsync(0, 3));
        Assert.Contains(silos.Logged, line => line.StartsWith($"4868 Log {log.Name} ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_active_durable_collection_fails_one_write_and_then_continues_from_the_file()
    {
        var registers = new MemoryLogs().Registers;
        await using var silo = await StartAsync(registers, done: []);
        var shelf = silo.Client.GetGrain<IShelfGrain>(_key);
        await shelf.PutAsync("kept", "1");
        var undo = await Undo.PrepareAsync(registers, "orleans/journals/");
        await shelf.PutAsync("undone", "2");
        await undo.ImportAsync();

        await Assert.ThrowsAnyAsync<Exception>(() => shelf.PutAsync("refused", "3"));
        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => shelf.PutAsync("new", "4")) is null);

        Assert.Equal(["kept", "new"], (await shelf.AllAsync()).Keys.Order());
    }

    [Fact]
    public async Task A_silo_goes_on_storing_jobs_after_an_import_has_replaced_their_shard()
    {
        var (registers, done) = (new MemoryLogs().Registers, new ConcurrentQueue<string>());
        await using (var first = await StartAsync(registers, done: null))
        {
            var (errands, due) = (first.Client.GetGrain<IErrandGrain>(_key), DateTimeOffset.UtcNow);
            await errands.ScheduleAsync("before the backup", due);
            var undo = await Undo.PrepareAsync(registers, "orleans/journals/");
            await errands.ScheduleAsync("before the import", due);
            await Eventually.HoldsAsync(async () => await undo.ImportAsync() == "1 Overwritten");

            await errands.ScheduleAsync("after the import", due);
        }

        await using var second = await StartAsync(registers, done);
        await Eventually.HoldsAsync(
            () => Task.FromResult(done.Contains("before the backup") && done.Contains("after the import")));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public async Task A_silo_keeps_a_shard_although_the_imported_file_names_its_former_owner(int delayMax)
    {
        var registers = new MemoryLogs().Registers;
        Undo undo;
        DurableJob job;
        await using (var first = await StartAsync(registers, done: null))
        {
            var request = new ScheduleJobRequest
            {
                Target = first.Client.GetGrain<IErrandGrain>(_key).GetGrainId(),
                JobName = "pending",
                DueTime = DateTimeOffset.UtcNow,
            };
            job = await Jobs(first).ScheduleJobAsync(request, default);
            undo = await Undo.PrepareAsync(registers, "orleans/journals/");
        }

        // Nothing makes this silo look for shards again, so only its own next write can meet the import.
        await using var second = await StartAsync(new LateAnswers(registers, delayMax), done: null);
        var shard = await new LogClient(registers).ListAsync("orleans/journals/").SingleAsync();
        var log = new LogClient(registers).GetLog(shard.Name);
        await Eventually.HoldsAsync(async () => (await log.GetStateAsync())!.Version > shard.Version);
        await Eventually.HoldsAsync(async () => await undo.ImportAsync() == "1 Overwritten");

        Assert.True(await Jobs(second).CancelAsync(job, default));

        static ILocalDurableJobManager Jobs(TestSilo silo) => silo.Get<ILocalDurableJobManager>();
    }

    private static Task<TestSilo> StartAsync(IRegisterClient registers, ConcurrentQueue<string>? done) =>
        JournalSilos.StartSiloAsync(registers, silo => silo.UseCasPaxosDurableJobs()
            .Configure<DurableJobsOptions>(options =>
            {
                options.ShardDuration = TimeSpan.FromDays(30); // So that the test seldom meets its end.
                options.ShouldRetry = (_, _) => DateTimeOffset.UtcNow.AddSeconds(1);
            }).Services.AddSingleton(_ => done!));

    /// <summary>Mixes the steps of the shard's writer with Orleans' look at its owner.</summary>
    private sealed class LateAnswers(IRegisterClient inner, int millisecondsMax) : DelegatingRegisterClient(inner)
    {
        public override async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            await Task.Delay(Random.Shared.Next(4) == 0 ? millisecondsMax : 0, CancellationToken.None);
            var outcome = await base.ExecuteAsync(key, operation, timeout, cancellationToken);
            await Task.Delay(Random.Shared.Next(4) == 0 ? millisecondsMax : 0, CancellationToken.None);
            return outcome;
        }
    }
}
