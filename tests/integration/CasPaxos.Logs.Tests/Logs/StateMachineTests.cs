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
        await Eventually.ReachedAsync(() => _cluster.Open().GetStateAsync(), static state => state!.First >= 10);
        Assert.Equal((61, 61), (await late.ReadAsync(), await NewAccount().ReadAsync()));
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

    private ReplicatedStateMachine<int, int> NewAccount() => new(
        _cluster.Open(),
        static () => 0,
        static (balance, by) => balance + by >= 0 ? balance + by : throw new InvalidOperationException("Overdrawn."),
        new() { SnapshotEvery = 10 });
}
