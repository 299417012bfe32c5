using CasPaxos.Registers.Slots;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>Which stores a process uses while the members change, and when it closes them.</summary>
public sealed class OpenedMembersTests
{
    private readonly List<FakeStore> _stores = [new(0), new(1), new(2)];
    private readonly ManualClock _time = new();

    [Theory]
    [InlineData("address 3", 1)]
    [InlineData("address 0", 0)]
    public async Task A_store_that_has_left_is_closed_unless_its_successor_has_its_address(string address, int closed)
    {
        var first = await InitializeAsync(_stores);
        var members = new OpenedMembers(new FoundStores([.. _stores], Find), new SlotServers(true), _time);
        members.Open(first);

        members.Open(first.BeginChange(new Member(Guid.NewGuid(), address), removed: 0).Finish(default));
        Assert.Equal(0, _stores[0].Closed);
        _time.Advance(OpenedMembers.CloseAfter);

        Assert.Equal([closed, 0, 0], _stores[..3].Select(store => store.Closed));
        Assert.IsType<MissingAcceptor>(members.Open(first)[0]!.Acceptor);
        members.Dispose();
        Assert.All(_stores, store => Assert.Equal(1, store.Closed));
    }

    [Fact]
    public async Task A_later_member_at_the_address_of_a_closed_store_gets_a_new_connection()
    {
        var first = await InitializeAsync(_stores);
        using var members = new OpenedMembers(new FoundStores([.. _stores], Find), new SlotServers(true), _time);
        var without = first.BeginChange(removed: 0).Finish(default);
        members.Open(first);
        members.Open(without);
        _time.Advance(OpenedMembers.CloseAfter);

        members.Open(without.BeginChange(new Member(Guid.NewGuid(), "address 0")));

        Assert.Equal(("address 0", 0, members.Servers), (_stores[^1].Address, _stores[^1].Closed, _stores[^1].Servers));
    }

    [Fact]
    public async Task With_the_id_of_a_cluster_the_stores_of_another_one_are_never_used()
    {
        var meant = (await InitializeAsync([new FakeStore(0)])).ClusterId;
        var other = (await InitializeAsync(_stores)).ClusterId;

        using var opened = await ClusterSlots.OpenAsync([.. _stores], Find, false, default, other);
        var refusal = await Assert.ThrowsAsync<ClusterException>(
            () => ClusterSlots.OpenAsync([.. _stores], Find, false, default, meant));

        Assert.Contains($"No listed store knows cluster {meant}", refusal.Message, StringComparison.Ordinal);
    }

    private static async Task<Configuration> InitializeAsync(List<FakeStore> stores) =>
        (await ClusterSlots.InitializeAsync(stores, new ClusterInit(null, null, false, false), default)).Configuration;

    private FakeStore Find(IReadOnlyList<ISlotStore> given, string address, int slot)
    {
        _stores.Add(new FakeStore(slot) { Address = address });
        return _stores[^1];
    }
}
