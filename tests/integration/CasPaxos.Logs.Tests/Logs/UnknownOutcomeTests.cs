using CasPaxos.Registers;
using CasPaxos.Testing;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Logs;

/// <summary>A retry never appends twice (rule 39).</summary>
public sealed class UnknownOutcomeTests
{
    private readonly MemoryLogs _cluster = new();

    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 15)]
    [InlineData(true, 60)]
    [InlineData(false, 0)]
    [InlineData(false, 15)]
    [InlineData(false, 60)]
    public async Task Rule_39_A_repeated_batch_is_appended_once(bool wasApplied, int others)
    {
        var (log, faults, batch) = await AppendInDoubtAsync(wasApplied);
        var other = await AppendOthersAsync(others);

        var result = await log.AppendAsync(batch);

        await faults.SendLate!();
        Assert.Equal(wasApplied ? 0 : others, result.Index);
        Assert.Equal(result.Index, (await other.AppendAsync(batch)).Index);
        var texts = await TextsAsync(other);
        Assert.Equal((others + 1, result.Index), (texts.Count, texts.IndexOf("mine")));
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(20, true)]
    public async Task After_a_trim_the_outcome_is_found_or_said_to_be_unknown_for_good(int others, bool isLost)
    {
        var (log, _, batch) = await AppendInDoubtAsync(applies: true);
        var other = await AppendOthersAsync(others);
        await other.TrimAsync((await other.GetStateAsync())!, others + 1);

        var failure = await Record.ExceptionAsync(() => log.AppendAsync(batch));

        Assert.Equal(isLost ? true : null, ((LogOutcomeUnknownException?)failure)?.IsPermanent);
        Assert.Equal(others + 1, (await other.GetStateAsync())!.Next);
    }

    [Fact]
    public async Task A_request_that_is_held_up_is_not_applied_after_a_takeover()
    {
        var (log, faults, batch) = await AppendInDoubtAsync(applies: false);

        var writer = await _cluster.Open().TakeOverAsync();

        Assert.IsType<Outcome.Refused>(await faults.SendLate!());
        await Assert.ThrowsAsync<LogConflictException>(() => log.AppendAsync(batch));
        Assert.Equal(0, (await writer.AppendAsync(Batch("next"))).Index);
    }

    [Fact]
    public async Task Another_process_repeats_a_batch_by_its_id_and_index()
    {
        var (_, _, batch) = await AppendInDoubtAsync(applies: true);
        var other = await AppendOthersAsync(60);

        var repeated = await other.AppendAsync(new LogBatch("mine"u8.ToArray()) { Id = batch.Id }, 0);
        var foreign = await other.AppendAsync(new LogBatch("mine"u8.ToArray()) { Id = Guid.NewGuid() }, 0);

        Assert.Equal((true, 0, false, 61), (repeated.Applied, repeated.Index, foreign.Applied, foreign.Index));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Rule_37_A_root_that_goes_back_does_not_take_later_parts_for_its_own(bool keepsCreationId)
    {
        var (log, key) = (_cluster.Open(options: new() { TailBytes = 1 }), LogKeys.Of("log"));
        await AppendNumbersAsync(log, 0, 10);
        var saved = ((Outcome.Applied)await _cluster.Registers.GetAsync(key)).Current.Payload;
        for (var i = 0; i < 10; i++)
        {
            await log.AppendAsync(Batch("lost"));
        }

        var parts = Registers.Roots.PartStore.Of(_cluster.Registers);
        await (keepsCreationId ? Task.CompletedTask : _cluster.Registers.DeleteAsync(key));
        await _cluster.Registers.PutAsync(key, saved);
        await AppendNumbersAsync(log, 10, 30);

        Assert.Equal(Numbers(0, 30), await TextsAsync(log));
        Assert.Equal(2, (await log.GetStateAsync())!.Root.Eras.Length);
        Assert.True(await parts.CollectAsync(key, default) > 0);
        Assert.Equal(Numbers(0, 30), await TextsAsync(log));
    }

    [Fact]
    public async Task A_repeated_command_changes_a_state_machine_once()
    {
        var (log, faults) = _cluster.OpenFaulty();
        var machine = new ReplicatedStateMachine<int, int>(log, () => 0, (sum, by) => sum + by);
        await machine.ExecuteAsync(1);
        var command = machine.Prepare(10);
        faults.LoseNextChange(applies: true);
        await Assert.ThrowsAsync<LogOutcomeUnknownException>(() => machine.ExecutePreparedAsync(command));
        faults.IsCutOff = false;

        Assert.Equal(11, await machine.ExecutePreparedAsync(command));
        Assert.Equal(111, await machine.ExecuteAsync(100));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_next_snapshot_leaves_the_commands_that_show_what_became_of_one_in_doubt(bool wasApplied)
    {
        var (log, faults) = _cluster.OpenFaulty();
        var machine = new ReplicatedStateMachine<int, int>(log, () => 0, (sum, by) => sum + by);
        var other = new ReplicatedStateMachine<int, int>(
            _cluster.Open(), () => 0, (sum, by) => sum + by, new() { SnapshotEvery = 30 });
        await machine.ExecuteAsync(1);
        var command = machine.Prepare(100);
        faults.LoseNextChange(wasApplied);
        await Assert.ThrowsAsync<LogOutcomeUnknownException>(() => machine.ExecutePreparedAsync(command));
        faults.IsCutOff = false;

        for (var i = 0; i < 40; i++)
        {
            await other.ExecuteAsync(1);
        }

        await Eventually.ReachedAsync(() => _cluster.Open().GetStateAsync(), static state => state!.SnapshotIndex > 0);
        Assert.Equal(141, await machine.ExecutePreparedAsync(command));
    }

    [Fact]
    public async Task A_writer_may_repeat_its_own_deletion_but_does_not_return_after_that_of_another()
    {
        var (log, faults) = _cluster.OpenFaulty();
        var writer = await log.TakeOverAsync();
        faults.LoseNextChange(applies: true);
        await Assert.ThrowsAsync<LogOutcomeUnknownException>(() => writer.DeleteAsync());
        faults.IsCutOff = false;
        await writer.DeleteAsync();
        await writer.AppendAsync(Batch("a"));

        await (await _cluster.Open().TakeOverAsync()).DeleteAsync();

        await Assert.ThrowsAsync<LogConflictException>(() => writer.DeleteAsync());
        await Assert.ThrowsAsync<LogConflictException>(() => writer.AppendAsync(Batch("b")));
    }

    private static async Task AppendNumbersAsync(Log log, int first, int next)
    {
        for (var i = first; i < next; i++)
        {
            await log.AppendAsync(Numbered(i));
        }
    }

    private async Task<Log> AppendOthersAsync(int count)
    {
        var other = _cluster.Open(options: new() { TailBytes = 500 });
        await AppendNumbersAsync(other, 0, count);
        return other;
    }

    private async Task<(Log Log, FaultyRegisters Faults, LogBatch Batch)> AppendInDoubtAsync(bool applies)
    {
        var ((log, faults), batch) = (_cluster.OpenFaulty(), Batch("mine"));
        await log.CreateAsync();
        faults.LoseNextChange(applies);
        Assert.False((await Assert.ThrowsAsync<LogOutcomeUnknownException>(() => log.AppendAsync(batch))).IsPermanent);

        // Without an answer it stays unknown, and does not become a failure.
        await Assert.ThrowsAsync<LogOutcomeUnknownException>(() => log.AppendAsync(batch));
        faults.IsCutOff = false;
        return (log, faults, batch);
    }
}
