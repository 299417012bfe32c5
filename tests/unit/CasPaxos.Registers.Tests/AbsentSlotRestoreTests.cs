using CasPaxos.Locks;
using CasPaxos.Registers.Maintenance;
using static CasPaxos.Registers.Tests.Imports;

namespace CasPaxos.Registers.Tests;

/// <summary>Rule 30: a restore does not miss the row of a lock that only an absent slot has.</summary>
public sealed class AbsentSlotRestoreTests
{
    private static readonly ImportOptions Restore =
        new("a test", LeftOut: [LockQueue.KeyPrefix]) { IsRestore = true, AcceptLoss = true };
    private static readonly RegisterKey Job = new($"{LockQueue.KeyPrefix}job");

    private readonly GatedAcceptor[] _slots;
    private readonly RegisterClient _target;

    public AbsentSlotRestoreTests()
    {
        var configuration = NewCluster().Configuration;
        _slots = [.. configuration.Incarnations.Select(one => new GatedAcceptor { Inner = new(one, configuration) })];
        _target = new(configuration, _slots, options: new() { Timeout = TimeSpan.FromMinutes(1) });
    }

    [Fact]
    public async Task A_restore_needs_all_slots_if_rows_were_erased()
    {
        await _target.PutAsync(Job, "held"u8.ToArray());
        await _target.DeleteAsync(Job);
        _slots[2].RefusesErasures = true;
        await Wait.UntilAsync(async () =>
        {
            await _target.EraseDeletedAsync("", TimeSpan.Zero);
            return _slots.Select(static slot => slot.Inner.Count).SequenceEqual([0, 0, 1]);
        });
        var file = await ExportAsync(NewCluster());
        _slots[2].Down = true;

        Assert.Contains("Only 2 of 3 replicas answer", await RefusalAsync(_target, file, Restore));
        Assert.Equal(0, _target.Configuration.Floors.Version); // A restore that has begun would keep silos waiting.

        _slots[2].Down = false;
        await ImportAsync(_target, file, Restore);
        _slots[0].Down = true;
        var created = Assert.IsType<Outcome.Applied>(await _target.PutAsync(Job, "held"u8.ToArray()));
        Assert.True(created.ETag.Version > 1_000_000_000_000);
    }

    [Fact]
    public async Task A_new_cluster_is_restored_without_a_slot()
    {
        var source = NewCluster();
        await PutAsync(source, "a=1");
        _slots[2].Down = true;

        Assert.Equal("1 Created", await ImportAsync(_target, await ExportAsync(source), Restore));
    }
}
