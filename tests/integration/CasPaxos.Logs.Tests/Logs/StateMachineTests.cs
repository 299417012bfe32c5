using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Testing;

namespace CasPaxos.Logs.Tests.Logs;

public sealed class StateMachineTests
{
    private readonly MemoryLogs _cluster = new();

    [Fact]
    public async Task Replicas_agree_on_one_order_and_a_late_one_starts_from_a_snapshot()
    {
        var late = NewAccount();
        await late.ExecuteAsync(1);

        var balances = await Task.WhenAll(Enumerable.Range(0, 3).Select(async _ =>
        {
            var (account, seen) = (NewAccount(), new List<int>());
            while (seen.Count < 20)
            {
                seen.Add(await account.ExecuteAsync(1));
            }

            return seen;
        }));

        Assert.Equal(Enumerable.Range(2, 60), balances.SelectMany(static seen => seen).Order());
        var (writer, balance) = (NewAccount(), 0);
        await Eventually.HoldsAsync(async () =>
        {
            balance = await writer.ExecuteAsync(1);
            return (await _cluster.Open().GetStateAsync())!.First > 1;
        });
        Assert.Equal((balance, balance), (await late.ReadAsync(), await NewAccount().ReadAsync()));
    }

    [Fact]
    public async Task A_snapshot_removes_the_commands_before_the_previous_one_in_the_same_change()
    {
        var (log, trims) = (_cluster.Open(), new List<(long First, long? Snapshot)>());
        for (var snapshot = 31; snapshot <= 93; snapshot += 31)
        {
            var account = NewAccount();
            for (var i = 0; i < 31; i++)
            {
                await account.ExecuteAsync(1);
            }

            var state = await Eventually.ReachedAsync(() => log.GetStateAsync(), one => one!.SnapshotIndex == snapshot);
            trims.Add((state!.First, state.SnapshotIndex));
        }

        Assert.Equal([(0, 31), (31, 62), (62, 93)], trims);
    }

    [Fact]
    public async Task A_snapshot_gets_past_lost_commands()
    {
        var log = _cluster.Open(options: new() { TailBytes = 1 });
        var machine = new ReplicatedStateMachine<int, int>(log, () => 0, (a, b) => a + b, new() { SnapshotEvery = 31 });
        for (var i = 0; i < 61; i++)
        {
            await machine.ExecuteAsync(1);
        }

        await Eventually.ReachedAsync(() => log.GetStateAsync(), static state => state!.SnapshotIndex == 31);
        await Eventually.HoldsAsync(async () => (await MemoryLogs.PartsAsync(_cluster.Registers, log)).Count >= 60);
        var lost = (await MemoryLogs.PartsAsync(_cluster.Registers, log))[31];
        await PartStore.Of(_cluster.Registers).Registers.DeleteAsync(lost);
        var balance = 0;

        await Eventually.HoldsAsync(async () =>
        {
            balance = await machine.ExecuteAsync(1);
            return (await log.GetStateAsync())!.First > 31;
        });
        Assert.Equal(balance, await NewAccount().ReadAsync());
    }

    [Fact]
    public async Task Only_the_current_state_refuses_a_command_and_nothing_is_appended()
    {
        var (behind, other) = (NewAccount(), NewAccount());
        await behind.ExecuteAsync(1);
        await other.ExecuteAsync(10);

        Assert.Equal(6, await behind.ExecuteAsync(-5));
        await Assert.ThrowsAsync<InvalidOperationException>(() => other.ExecuteAsync(-7));
        Assert.Equal(3, (await _cluster.Open().GetStateAsync())!.Next);
    }

    [Fact]
    public async Task A_replica_does_not_continue_the_state_of_a_deleted_log()
    {
        var old = NewAccount();
        await old.ExecuteAsync(100);
        await _cluster.Open().DeleteAsync();
        await NewAccount().ExecuteAsync(1);

        Assert.Equal(3, await old.ExecuteAsync(2));
    }

    [Fact]
    public async Task A_replica_and_an_old_state_do_not_continue_what_a_restore_has_taken_back()
    {
        var (old, log, key) = (NewAccount(), _cluster.Open(), LogKeys.Of("log"));
        await old.ExecuteAsync(1);
        var saved = ((Outcome.Applied)await _cluster.Registers.GetAsync(key)).Current.Payload;
        await old.ExecuteAsync(100);
        var lost = (await log.GetStateAsync())!;

        await _cluster.Registers.PutAsync(key, saved);
        await NewAccount().ExecuteAsync(10);

        await Assert.ThrowsAsync<LogConflictException>(() => log.SaveSnapshotAsync(lost, 2, new byte[1], trim: true));
        Assert.Equal(13, await old.ExecuteAsync(2));
        Assert.Equal(1, (await log.SaveSnapshotAsync(lost, 1, "1"u8.ToArray(), trim: true)).First);
    }

    [Fact]
    public async Task Two_replicas_that_repeat_one_command_apply_it_once_and_skip_nothing()
    {
        var (behind, ahead) = (NewAccount(), NewAccount());
        await behind.ExecuteAsync(1);
        await ahead.ExecuteAsync(10);
        var command = ahead.Prepare(100);

        var results = await Task.WhenAll(ahead.ExecutePreparedAsync(command), behind.ExecutePreparedAsync(command));

        Assert.Equal([111, 111], results);
        Assert.Equal(112, await behind.ExecuteAsync(1));
    }

    [Fact]
    public async Task A_snapshot_that_fails_is_reported_and_fails_no_command()
    {
        await using var logs = new LogClient(_cluster.Registers);
        var reported = new TaskCompletionSource<string>();
        logs.BackgroundFailed += (log, _) => reported.TrySetResult(log);

        // JSON cannot store a type.
        var machine = new ReplicatedStateMachine<Type, int>(
            logs.GetLog("log"), static () => typeof(int), static (_, _) => typeof(long), new() { SnapshotEvery = 1 });

        Assert.Equal(typeof(long), await machine.ExecuteAsync(1));
        Assert.Equal("log", await reported.Task.WaitAsync(TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public async Task A_state_that_cannot_be_read_again_gets_no_snapshot_and_keeps_its_commands()
    {
        await using var logs = new LogClient(_cluster.Registers);
        var reported = new TaskCompletionSource<Exception>();
        logs.BackgroundFailed += (_, failure) => reported.TrySetResult(failure);

        await NewMachine().ExecuteAsync(7);

        Assert.Contains(nameof(Unconstructible), (await reported.Task.WaitAsync(TimeSpan.FromMinutes(1))).Message);
        Assert.Equal(7, (await NewMachine().ReadAsync()).Sum);

        ReplicatedStateMachine<Unconstructible, int> NewMachine() => new(
            logs.GetLog("log"),
            static () => Unconstructible.Of(0),
            static (state, by) => Unconstructible.Of(state.Sum + by),
            new() { SnapshotEvery = 1 });
    }

    /// <summary>A race of 61 commands meets a snapshot, but no trim, which could leave an outcome unknown.</summary>
    private ReplicatedStateMachine<int, int> NewAccount() => new(
        _cluster.Open(),
        static () => 0,
        static (balance, by) => balance + by >= 0 ? balance + by : throw new InvalidOperationException("Overdrawn."),
        new() { SnapshotEvery = 31 });

    private sealed class Unconstructible
    {
        private Unconstructible()
        {
        }

        public int Sum { get; set; }

        public static Unconstructible Of(int sum) => new() { Sum = sum };
    }
}
