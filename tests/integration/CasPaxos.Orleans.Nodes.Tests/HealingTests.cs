using CasPaxos.Grpc;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A new cluster gets three whole copies back without a command (rules M12 and M16).</summary>
public sealed class HealingTests : IAsyncLifetime
{
    private const int Registers = 500;

    private TestCluster _cluster = null!;

    private IRegisterCluster Members => _cluster[0].GetRequiredService<IRegisterCluster>();

    private RegisterClient Client => _cluster[0].GetRequiredService<RegisterHost>().Registers.Client;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_node_that_returns_empty_is_filled_and_the_command_of_the_runbook_still_succeeds()
    {
        await StartAsync(spares: 0);
        await _cluster.StopAsync(2);
        Directory.Delete(_cluster.DataOf(2), recursive: true);
        var before = await BallotsAsync(node: 0, epoch: 1);

        await _cluster.StartAsync(2).WaitAsync(TimeSpan.FromMinutes(3));
        var healed = await HealedAsync(epoch: 3, newest: 2);

        // A rewrite gives a register a new ballot, and a copy does not (rule M17).
        Assert.NotEmpty(before.Intersect(await BallotsAsync(node: 2, epoch: 3)));

        var begun = healed.History[0];
        Assert.Equal(
            ("self-healing", "The node of replica 2 has returned with an empty store."), (begun.By, begun.Reason));
        Assert.Equal(3, (await Members.BeginAsync(new MemberChange(2, _cluster.AddressOf(2)))).Epoch);
        await Assert.ThrowsAsync<MemberRefusedException>(
            () => Members.BeginAsync(new MemberChange(1, _cluster.AddressOf(2))));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_spare_takes_the_place_of_a_dead_node_which_returns_as_the_next_spare()
    {
        await StartAsync(spares: 1);
        await _cluster.StartAsync(3);
        await HealthyAsync(3);
        var peers = new PeerOptions { Security = new() { Secrets = () => [TestNodes.ClusterSecret] } };
        var init = await Assert.ThrowsAsync<GrpcClusterException>(
            () => GrpcCluster.InitializeAsync([new Uri(_cluster.AddressOf(3))], peers));
        Assert.Contains("is a spare of cluster", init.Message);

        await _cluster.StopAsync(2);
        var healed = await HealedAsync(epoch: 3, newest: 3);
        Assert.StartsWith("Replica 2 has not served for ", healed.History[0].Reason);

        await _cluster.StartAsync(2);
        await Eventually.HoldsAsync(
            async () => (await HealingRecord.ReadAsync(Client, default)).Spares.Contains(_cluster.AddressOf(2)));
        Assert.Single(Directory.GetFiles(_cluster.DataOf(2), "registers.db", SearchOption.AllDirectories));
        Assert.False(File.Exists(Path.Combine(_cluster.DataOf(2), "registers.db")));
        await HealthyAsync(2);

        await _cluster.StopAsync(1);
        await HealedAsync(epoch: 5, newest: 2);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Members_of_one_zone_are_separated_only_after_a_pause_and_the_former_member_becomes_a_spare()
    {
        await StartAsync(spares: 1, zones: "abbc");
        var commands = new HealingCommands(Client);
        await commands.PauseAsync(TimeSpan.FromHours(1), "Ada", default);
        await _cluster.StartAsync(3);
        await Task.Delay(TimeSpan.FromSeconds(30)); // Without the pause, this is enough on an idle machine.
        Assert.Equal(1, (await Members.ReadAsync()).Epoch);

        await commands.SwitchAsync(on: true, "Ada", default);
        var healed = await HealedAsync(epoch: 3, newest: 3);

        Assert.Contains("2 members are in the zone 'b'", healed.History[2].Reason);
        await Eventually.HoldsAsync(async () =>
            (await HealingRecord.ReadAsync(Client, default)).Spares.SequenceEqual([_cluster.AddressOf(2)]));
        await HealthyAsync(2);
    }

    private async Task StartAsync(int spares, string zones = "abcd")
    {
        var cluster = _cluster = new TestCluster(new TestStore.Nodes(3, spares));
        cluster.Configure = silo =>
        {
            silo.Services.AddHealthChecks().AddCasPaxos().AddCasPaxosMayStop();
            silo.Configure<CasPaxosClusterOptions>(options =>
            {
                options.ReplaceAfter = TimeSpan.FromSeconds(5);
                options.Zone = $"{zones[Enumerable.Range(0, 4).First(i => cluster.AddressOf(i) == options.Node)]}";
            });
        };
        await cluster.StartAsync(0, 1, 2);
        await Task.WhenAll(Enumerable.Range(0, Registers).Select(async i =>
            Assert.IsType<Outcome.Applied>(await Client.PutAsync(new($"kept/{i}"), "v"u8.ToArray()))));
    }

    private Task<HealthReport> HealthyAsync(int silo) => Eventually.ReachedAsync(
        () => _cluster[silo].GetRequiredService<HealthCheckService>().CheckHealthAsync(),
        report => report.Status == HealthStatus.Healthy);

    /// <summary>Waits for the end of a change, and checks that the new member has every register by then.</summary>
    private async Task<ClusterMembers> HealedAsync(long epoch, int newest)
    {
        var members = await Eventually.ReachedAsync(() => Members.ReadAsync(), seen => seen.Epoch >= epoch);
        var rows = await BallotsAsync(newest, epoch);

        Assert.Equal((epoch, 3), (members.Epoch, members.Members.Count));
        Assert.Equal(Registers, rows.Count(row => !row.Ballot.IsZero));
        await HealthyAsync(0);
        return members;
    }

    private async Task<List<(RegisterKey Key, Ballot Ballot)>> BallotsAsync(int node, long epoch)
    {
        var host = _cluster[0].GetRequiredService<RegisterHost>();
        var slot = host.View.Slots.Single(one => one?.Address == _cluster.AddressOf(node))!;
        await slot.Acceptor.ConfigureAsync(host.View.Configuration, default);
        var page = await slot.Acceptor.ScanAsync(new(epoch, "kept/", After: null, Limit: 10_000), default);
        return [.. page.Rows.Select(row => (row.Key, row.AcceptedBallot))];
    }
}
