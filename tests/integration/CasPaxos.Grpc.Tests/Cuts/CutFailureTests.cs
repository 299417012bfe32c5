using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests.Cuts;

/// <summary>A cut fails with its reason, and writes never fail because of it.</summary>
[Trait("Category", "Slow")]
public sealed class CutFailureTests
{
    [Theory]
    [InlineData("nnn")]
    [InlineData("ppp")]
    public async Task A_third_store_stands_in_for_one_that_restarts_and_a_second_restart_ends_the_cut(string kinds)
    {
        await using var cluster = await CutCluster.StartAsync(kinds);
        var expected = await cluster.FillAsync(30);
        await using var cut = await TakeOfAllAsync(cluster);
        var page = await cut.ReadAsync(after: null, limit: 10, default);

        await RestartAsync(0);
        var rest = await CutCluster.ReadAsync(cut, limit: 10, page.Next);
        await RestartAsync(1);
        var failure = await Assert.ThrowsAsync<CutException>(() => cut.ReadAsync(page.Next, limit: 10, default));

        Assert.Equal(expected.Skip(10).ToDictionary(), rest);
        Assert.Equal(CutProblem.Expired, failure.Problem);
        Assert.Matches("begin again.*Replica 1", failure.Message);
        await using var next = await Cut.TakeAsync(cluster.Client, default);
        Assert.Equal("restart 1", (await CutCluster.ReadAsync(next, limit: 100))["m/0029"]);

        async Task RestartAsync(int slot)
        {
            await cluster.StopAsync(slot);
            await cluster.StartAsync(slot);
            await cluster.PutAsync("m/0029", $"restart {slot}");
        }
    }

    [Fact]
    public async Task A_crash_of_the_database_server_ends_the_cut()
    {
        await using var cluster = await CutCluster.StartAsync("ppp");
        await using var cut = await Cut.TakeAsync(cluster.Client, default);

        await cluster.Server!.KillAsync();
        await cluster.Server.RestartAsync();

        var failure = await Assert.ThrowsAsync<CutException>(() => cut.ReadAsync(after: null, limit: 10, default));
        Assert.Equal(CutProblem.Expired, failure.Problem);
        await using var next = await Cut.TakeAsync(cluster.Client, default);
    }

    [Fact]
    public async Task Saved_rows_beyond_the_budget_end_the_cut_and_no_write()
    {
        await using var cluster = await CutCluster.StartAsync("nnn", savedBytesMax: 2000);
        await cluster.FillAsync(100);
        await using var cut = await Cut.TakeAsync(cluster.Client, default);

        await cluster.FillAsync(100);

        var failure = await Assert.ThrowsAsync<CutException>(() => CutCluster.ReadAsync(cut, limit: 10));
        Assert.Equal(CutProblem.Expired, failure.Problem);
        Assert.Contains("can spare only 2000", failure.Message, StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => Task.FromResult(cluster.SavedFiles.Length == 0));
    }

    [Fact]
    public async Task Without_a_quorum_of_each_half_there_is_no_cut()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await cluster.PutAsync("a", "1");
        await cluster.StopAsync(0);
        await cluster.StopAsync(1);

        var down = await Assert.ThrowsAsync<CutException>(() => Cut.TakeAsync(cluster.Client, default));
        await cluster.StartAsync(1);
        var other = await cluster.ConnectAsync();
        other.Configurations.Use(other.Configuration.BeginChange(prepareQuorum: 3, acceptQuorum: 1));
        await other.Configurations.ExchangeAsync(default);
        var joint = await Assert.ThrowsAsync<CutException>(() => Cut.TakeAsync(cluster.Client, default));

        Assert.Equal((CutProblem.TooFewStores, CutProblem.TooFewStores), (down.Problem, joint.Problem));
        Assert.Matches("2 of the 3 replicas. Replica 0.*Replica 1", down.Message);
        Assert.Contains("and 3 of the 3 after it", joint.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nnn")]
    [InlineData("npp")]
    public async Task A_cut_during_a_change_of_the_members_keeps_its_moment_when_the_change_ends(string kinds)
    {
        await using var cluster = await CutCluster.StartAsync(kinds);
        var expected = await cluster.FillAsync(50);
        var changes = new MembershipChanges(cluster.Client, new MembershipOptions());
        await changes.WriteAsync(record => record.Begin(new(Guid.NewGuid(), "a test"), removed: 2), default);

        await using var cut = await Cut.TakeAsync(cluster.Client, default);
        await cluster.PutAsync("m/0007", "later");
        await changes.FinishAsync(progress: null, default);

        Assert.Equal(expected, await CutCluster.ReadAsync(cut, limit: 7, after: new RegisterKey("a")));
    }

    [Fact]
    public async Task The_login_of_a_silo_takes_a_cut_and_in_an_older_database_learns_which_right_it_lacks()
    {
        await using var cluster = await CutCluster.StartAsync("ppp");
        var expected = await cluster.FillAsync(3);
        var silo = await cluster.ConnectAsync(
            await cluster.Server!.CreateLoginAsync("silo", with: "IN ROLE caspaxos_acceptor, caspaxos_eraser"));
        await CheckAsync();
        await ExecuteAsync("REVOKE SELECT ON caspaxos.register FROM caspaxos_eraser");

        var failure = await Assert.ThrowsAsync<CutException>(() => Cut.TakeAsync(silo, default));

        Assert.Equal(CutProblem.MissingRight, failure.Problem);
        await ExecuteAsync(failure.Message.Split("run: ")[^1].TrimEnd('.'));
        await CheckAsync();
        await Eventually.HoldsAsync(async () => 0L.Equals(await cluster.Server.ExecuteAsync(
            "SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction'")));

        Task ExecuteAsync(string sql) =>
            Task.WhenAll(Enumerable.Range(0, 3).Select(slot => cluster.Server.ExecuteAsync(sql, $"slot{slot}")));

        async Task CheckAsync()
        {
            await using var cut = await Cut.TakeAsync(silo, default);
            Assert.Equal(expected, await CutCluster.ReadAsync(cut, limit: 3));
        }
    }

    [Fact]
    public async Task A_damaged_copy_is_outvoted_and_two_make_the_register_unreadable()
    {
        await using var cluster = await CutCluster.StartAsync("ppp");
        await cluster.FillAsync(3);
        await Eventually.HoldsAsync(async () => (await Task.WhenAll(Enumerable.Range(0, 3).Select(slot =>
            cluster.Server!.ExecuteAsync("SELECT count(*) FROM caspaxos.register WHERE value <> ''", $"slot{slot}"))))
            .All(3L.Equals));
        foreach (var (slot, key) in new[] { (0, "m/0000"), (0, "m/0001"), (1, "m/0001") })
        {
            await cluster.Server!.ExecuteAsync(
                $"UPDATE caspaxos.register SET value = value || 'x' WHERE key = '{key}'", $"slot{slot}");
        }

        await using var cut = await TakeOfAllAsync(cluster);
        var page = await cut.ReadAsync(after: null, limit: 10, default);

        Assert.Equal(["m/0000", "m/0002"], page.Registers.Select(static one => one.Key.Text));
        Assert.Equal("m/0001", Assert.Single(page.Unreadable).Key.Text);
    }

    [Fact]
    public async Task Stores_without_snapshots_are_named()
    {
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);

        var failure = await Assert.ThrowsAsync<CutException>(
            () => Cut.TakeAsync(new RegisterClient(configuration, [new MemoryAcceptor()]), default));

        Assert.Equal(CutProblem.Unsupported, failure.Problem);
    }

    [Fact]
    public async Task Abandoned_cuts_make_room_for_new_ones()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await using var first = await TakeOfAllAsync(cluster);

        for (var i = 0; i < SnapshotSet.CountMax; i++)
        {
            await using var later = await TakeOfAllAsync(cluster);
            later.IsKept = true;
        }

        var failure = await Assert.ThrowsAsync<CutException>(() => first.ReadAsync(after: null, limit: 1, default));
        Assert.Equal(CutProblem.Expired, failure.Problem);
        Assert.Equal(3 * SnapshotSet.CountMax, cluster.SavedFiles.Length);
    }

    /// <summary>On a busy machine, the third store may answer too late.</summary>
    private static async Task<Cut> TakeOfAllAsync(CutCluster cluster)
    {
        Cut? cut = null;
        await Eventually.HoldsAsync(async () =>
        {
            await (cut?.DisposeAsync() ?? ValueTask.CompletedTask);
            cut = await Cut.TakeAsync(cluster.Client, default);
            return CutId.Parse(cut.Id)!.Snapshots.Count == 3;
        });
        return cut!;
    }
}
