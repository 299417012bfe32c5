using System.Collections.Concurrent;
using CasPaxos.Healing;
using CasPaxos.Orleans.Admin;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Client.Tests;

/// <summary>The silos that go on after a command has ended find its rate.</summary>
public sealed class GrowthRateTests
{
    private static readonly Configuration First = MapChanges.Plan(
        Guid.NewGuid(), [.. Enumerable.Range(0, 6).Select(n => new Member(Guid.NewGuid(), $"http://n{n}"))], teams: 2);

    private readonly ConcurrentDictionary<Guid, IAcceptor> _stores = new(
        First.Incarnations.ToDictionary(static id => id, static IAcceptor (id) => new MemoryAcceptor(id, First)));

    [Fact]
    public async Task The_rate_outlasts_a_silo_that_has_found_nothing_to_move_before_the_team_was_formed()
    {
        var (client, unformed) = (Connect(), (HealingView?)null);
        var run = NewRun(
            client, ServesAsync, async () => Assert.Equal(7, await LookAsSiloAsync(client, unformed!)), default);

        await Assert.ThrowsAsync<OperationCanceledException>(() => run.RunAsync((view, _) =>
        {
            Assert.Null(Task.Run(() => LookAsSiloAsync(client, unformed = view)).GetAwaiter().GetResult());
            return new HealingStep.Form([["http://n6", "http://n7", "http://n8"]], "a test");
        }));

        Assert.Equal(7, await LookAsSiloAsync(client, (await run.LookAsync()).View));
    }

    [Fact]
    public async Task A_drain_that_is_ended_right_after_its_first_write_leaves_its_rate()
    {
        using var end = new CancellationTokenSource();
        var client = Connect();
        var run = NewRun(client, EndOnceRecordedAsync, static () => Task.CompletedTask, end.Token);
        var (view, _) = await run.LookAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => new DrainPlan(run, new([], [1])).RunAsync(static (_, _) => { }));

        Assert.Equal(7, await LookAsSiloAsync(client, view));

        async Task<SlotStatus> EndOnceRecordedAsync(CancellationToken stop)
        {
            var isRecorded = (await HealingRecord.ReadAsync(client, stop)).Draining.Count > 0;
            await (isRecorded ? end.CancelAsync() : Task.CompletedTask);
            return await ServesAsync(stop);
        }
    }

    private static async Task<int?> LookAsSiloAsync(RegisterClient client, HealingView view) =>
        (await HealingRecord.ChangeAsync(client, record => record.FollowRate(view), default)).Rate?.RegistersPerSecond;

    private RegisterClient Connect() =>
        new(First, stripes: 1, (members, _) => [.. members.Incarnations.Select(StoreOf)], static _ => 0);

    /// <param name="creating">Runs while a new team gets its stores.</param>
    private GrowthRun NewRun(
        RegisterClient client,
        Func<CancellationToken, Task<SlotStatus>> status,
        Func<Task> creating,
        CancellationToken stop)
    {
        var cluster = new AdminCluster(
            client,
            members => [.. members.Incarnations.Select(id => new OpenedSlot(StoreOf(id), id, true, status))],
            address => new(new EmptyStore(address, creating), new SlotServers(sharingAllowed: true)),
            AllowSharedServer: true);
        return new GrowthRun(cluster, new() { Rate = 7 }, static _ => { }, EndOnceFormed, stop);
    }

    private static void EndOnceFormed(ConfigurationRecord record) =>
        new CancellationToken(canceled: record.Configuration.Slots > First.Slots).ThrowIfCancellationRequested();

    private static Task<SlotStatus> ServesAsync(CancellationToken stop) =>
        Task.FromResult(new SlotStatus(Problem: null));

    private IAcceptor StoreOf(Guid incarnation) => _stores.GetOrAdd(incarnation, static id => new MemoryAcceptor(id));

    private sealed class EmptyStore(string address, Func<Task> creating) : ISlotStore
    {
        public string Address => address;

        public Guid? Incarnation => null;

        public Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken) =>
            Task.FromResult(new SlotFacts(0, address));

        public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) => creating();

        public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken) =>
            Task.CompletedTask;

        public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers) =>
            throw new NotSupportedException();
    }
}
