using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Testing.Acceptors;

// How a store adopts configurations (rule 18).
public abstract partial class AcceptorSuite
{
    private static readonly Floors Floors = new(B(20), 7);

    [Fact]
    public async Task A_newer_configuration_is_adopted_and_binds_every_acceptor_over_the_store()
    {
        var store = await NewAsync();
        var first = store.Configuration;
        var joint = Joining(first);
        await store.Left.AcceptAsync("a", B(5), "v");

        AssertSame(first, await store.Left.ConfigureAsync(joint, default));
        AssertSame(joint, await store.Right.ConfigureAsync(first, default));
        AssertSame(joint, await store.Right.ConfigureAsync(joint, default));

        foreach (var acceptor in new[] { store.Left, store.Right })
        {
            AssertEqual(new AcceptorReply.Fenced(2), await acceptor.ReadAsync("a"));
            AssertEqual(new AcceptorReply.Report(B(5), Bytes("v")), await acceptor.ReadAsync("a", epoch: 2));
            AssertEqual(new AcceptorReply.Behind(2), await acceptor.PrepareAsync("a", B(9), epoch: 3));
        }
    }

    [Fact]
    public async Task The_floors_of_a_configuration_join_those_of_the_store()
    {
        var store = await NewAsync();
        await store.Left.AcceptAsync("kept", B(5), "v");
        var after = Joining(store.Configuration).Finish(Floors);
        await store.Right.ConfigureAsync(after, default);
        AssertSame(after, await store.Left.ConfigureAsync(after, default));

        AssertEqual(new AcceptorReply.Refused(B(20), B(20)), await store.Left.PrepareAsync("new", B(20), epoch: 3));
        AssertEqual(
            new AcceptorReply.Promised(Ballot.Zero, default, VersionFloor: 7),
            await store.Left.PrepareAsync("new", B(21), epoch: 3));
        AssertEqual(
            new AcceptorReply.Promised(B(5), Bytes("v")), await store.Left.PrepareAsync("kept", B(6), epoch: 3));

        // Lower floors change nothing.
        var next = after.BeginChange(removed: 1).Finish(new Floors(B(3), 2));
        await store.Left.ConfigureAsync(next, default);
        AssertSame(next, await store.Right.ConfigureAsync(next, default));
        AssertEqual(new AcceptorReply.Refused(B(20), B(20)), await store.Right.PrepareAsync("other", B(19), epoch: 5));
    }

    [Fact]
    public async Task A_store_that_has_left_serves_nothing_and_still_names_its_epoch()
    {
        var store = await NewAsync();
        await store.Left.AcceptAsync("a", B(5), "v");
        var without = store.Configuration.BeginChange(added: new Member(Guid.NewGuid()), removed: 0).Finish(default);
        await store.Left.ConfigureAsync(without, default);

        foreach (var acceptor in new[] { store.Left, store.Right })
        {
            AssertEqual(new AcceptorReply.Fenced(3), await acceptor.ReadAsync("a"));
            Assert.IsType<AcceptorReply.Denied>(await acceptor.ReadAsync("a", epoch: 3));
            Assert.IsType<AcceptorReply.Denied>(await acceptor.PrepareAsync("a", B(9), epoch: 3));
            AssertSame(without, await acceptor.ConfigureAsync(store.Configuration, default));
        }
    }

    [Fact]
    public async Task A_configuration_that_contradicts_the_store_is_an_alarm_and_changes_nothing()
    {
        var store = await NewAsync();
        var joint = Joining(store.Configuration);
        await store.Left.ConfigureAsync(joint, default);

        var ofAnotherCluster = new Configuration(Guid.NewGuid(), 9, joint.Members, prepareQuorum: 2, acceptQuorum: 2);
        foreach (var wrong in new[] { Joining(store.Configuration), ofAnotherCluster })
        {
            var alarm = await Assert.ThrowsAsync<AcceptorUnavailableException>(
                () => store.Right.ConfigureAsync(wrong, default));
            Assert.Contains("contradicts", alarm.Message, StringComparison.Ordinal);
        }

        AssertSame(joint, await store.Left.ConfigureAsync(joint, default));
    }

    /// <summary>The list of registers for a change must be complete, so it must be of the joint epoch.</summary>
    [Fact]
    public async Task A_scan_is_refused_in_every_other_epoch_and_reports_the_floors()
    {
        var store = await NewWithPromisesInRowsAsync();
        var request = new ScanRequest(Epoch: 1, Prefix: "", After: null, Limit: 10);
        if (!await CanScanAsync(store.Left, request))
        {
            return; // A grain storage finds registers only by their keys.
        }

        await store.Left.PrepareAsync("a", B(5));
        var after = Joining(store.Configuration).Finish(Floors);
        await store.Left.ConfigureAsync(after, default);

        var page = await store.Right.ScanAsync(request with { Epoch = 3 }, default);

        Assert.Equal((B(5), Floors), (Assert.Single(page.Rows).Promised, page.Floors));
        foreach (var epoch in new long[] { 1, 2, 4 })
        {
            await Assert.ThrowsAsync<AcceptorUnavailableException>(
                () => store.Right.ScanAsync(request with { Epoch = epoch }, default));
        }
    }

    private static async Task<bool> CanScanAsync(IAcceptor acceptor, ScanRequest request)
    {
        try
        {
            await acceptor.ScanAsync(request, default);
            return true;
        }
        catch (AcceptorUnavailableException refused)
        {
            Assert.Contains("cannot list", refused.Message, StringComparison.Ordinal);
            return false;
        }
    }

    /// <summary>Another store is about to join the cluster.</summary>
    private static Configuration Joining(Configuration before) =>
        before.BeginChange(added: new Member(Guid.NewGuid(), "http://new:7070"));

    private static void AssertSame(Configuration expected, Configuration? actual) =>
        Assert.True(actual?.IsSameAs(expected), $"Expected epoch {expected.Epoch}, but got {actual?.Epoch}.");
}
