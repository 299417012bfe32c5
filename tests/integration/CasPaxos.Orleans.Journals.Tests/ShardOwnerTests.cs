using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>Shards of jobs that change their owner while a silo has them loaded.</summary>
public sealed class ShardOwnerTests
{
    private const string Journals = "orleans/journals/";

    private readonly RegisterClient _registers = new MemoryLogs().Registers;

    [Fact]
    public async Task A_silo_that_pauses_while_it_takes_an_imported_shard_back_does_not_stop_the_next_owner()
    {
        await using var blue = await new JobSilo(_registers, "blue").StartAsync();
        var (first, second) = (await blue.ScheduleAsync("first"), await blue.ScheduleAsync("second"));
        var undo = await Undo.PrepareAsync(_registers, Journals);
        await blue.ScheduleAsync("undone");
        await ImportAsync(undo);
        var paused = blue.PauseAtTakeoverAsync(await ShardAsync());
        var late = blue.ScheduleAsync("late");
        await paused;
        await using var green = await new JobSilo(_registers, "green").StartAsync();
        await green.CancelAsync(first);

        blue.Resume();

        await Assert.ThrowsAsync<InconsistentStateException>(() => late);
        await green.CancelAsync(second);
        Assert.NotEqual(first.ShardId, (await blue.ScheduleAsync("again")).ShardId);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task A_cluster_that_was_paused_gets_its_shard_back_from_one_that_stops(bool resumesFirst)
    {
        await using var blue = await new JobSilo(_registers, "blue").StartAsync();
        var (idle, failing) = (await blue.ScheduleAsync("idle"), await blue.ScheduleAsync("failing", isDue: true));
        await blue.PauseAsync();
        await using (var green = await new JobSilo(_registers, "green").StartAsync())
        {
            await green.CancelAsync(idle);
            if (resumesFirst)
            {
                blue.Resume();
                await Eventually.HoldsAsync(
                    async () => await Record.ExceptionAsync(() => blue.ScheduleAsync("new")) is null);
            }
        }

        var released = await ShardAsync(failing.ShardId);
        blue.Resume();

        await Eventually.HoldsAsync(async () => (await ShardAsync(failing.ShardId)).Version > released.Version);
        await blue.CancelAsync(failing);
    }

    [Fact]
    public async Task A_stop_logs_no_error_although_the_imported_file_names_a_former_owner()
    {
        var first = await new JobSilo(_registers, "blue").StartAsync();
        var job = await first.ScheduleAsync("cancelled");
        await first.ScheduleAsync("pending");
        var undo = await Undo.PrepareAsync(_registers, Journals);
        await first.DisposeAsync();
        await using var second = await new JobSilo(_registers, "blue").StartAsync();
        await second.CancelAsync(job);
        await ImportAsync(undo);

        await second.DisposeAsync();

        second.Log.RequireNone();
        Assert.DoesNotContain("DurableJobsOwner", (await ShardAsync()).Metadata.Keys);
    }

    [Fact]
    public async Task A_stop_logs_no_error_and_keeps_the_jobs_that_an_import_has_brought_back_into_an_empty_shard()
    {
        await using var first = await new JobSilo(_registers, "blue").StartAsync();
        var job = await first.ScheduleAsync("cancelled");
        var undo = await Undo.PrepareAsync(_registers, Journals);
        await first.CancelAsync(job);
        await ImportAsync(undo);

        await first.DisposeAsync();

        first.Log.RequireNone();
        await using var second = await new JobSilo(_registers, "blue").StartAsync();
        await second.CancelAsync(job);
    }

    private static Task ImportAsync(Undo undo) =>
        Eventually.HoldsAsync(async () => await undo.ImportAsync() == "1 Overwritten");

    private ValueTask<LogState> ShardAsync(string id = "") => new LogClient(_registers).ListAsync(Journals)
        .SingleAsync(log => log.Name.EndsWith(id, StringComparison.Ordinal));
}
