using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Four node processes in two zones, whose weights say which zone goes on.</summary>
[Trait("Category", "Slow")]
public sealed class WeightFaultTests(ITestOutputHelper output)
{
    private static readonly Dictionary<string, string> Settings = new(FaultCluster.QuickDetection)
    {
        ["CasPaxos:Cluster:ReplaceAfter"] = "01:00:00",
    };

    [Fact]
    [Trait("Category", "Release")]
    public async Task The_heavier_zone_goes_on_during_a_cut_and_the_weights_then_change_to_the_other_one()
    {
        Skip.For(await SiloNetwork.SkipReasonAsync());
        await using var network = await SiloNetwork.CreateAsync(4);
        await using var nodes = new GrowingNodes(4, Settings, network) { ZoneOf = ZoneOf };
        await nodes.CreateAsync(4, "init --weights 2,1,1,1 --accept-risk");
        var (first, second) = (await nodes.ConnectAsync(0), await nodes.ConnectAsync(2));
        var run = new FaultRun(output, [first], seed: 58, victims: [second]);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("the second zone cut off", CutAsync, 15_000);
            run.AssertNoFailure();
            Assert.IsNotType<Outcome.Applied>(await second.PutAsync(new("probe"), new byte[1]));
            await run.StepAsync("node 1 restarted", () => RestartAsync(1), 1000);
            await WriteAsync(first);
            await run.StepAsync("joined", JoinAsync, 1000);
            await nodes.RunAsync("cluster weights 1 1 2 1 --accept-risk --rate 100 --detach");
            await run.StepAsync("the weights change, with kills", ChangeAsync, 1000);
            await run.StepAsync("the first zone killed", KillFirstZoneAsync, 1000);
            await WriteAsync(second);
            await Task.WhenAll(nodes.Silos.Take(2).Select(silo => silo.RestartAsync()));
            await WriteAsync(first);
        });

        await run.ReadAllAsync();
        run.AssertLinearizable();

        Task CutAsync() => Task.WhenAll(
            network.CutAsync(0, 2), network.CutAsync(0, 3), network.CutAsync(1, 2), network.CutAsync(1, 3));

        Task RestartAsync(int node) => nodes.Silos[node].RestartAsync();

        // The silos of the second zone were declared dead, so their supervisor would restart them.
        async Task JoinAsync()
        {
            await network.JoinAllAsync();
            await Task.WhenAll(RestartAsync(2), RestartAsync(3));
        }

        async Task ChangeAsync()
        {
            await using (var killed = nodes.StartCommand("cluster resume"))
            {
                await RestartAsync(2);
            }

            await RestartAsync(1);
            Assert.Matches(@"\n2 .* member +2\b", await nodes.RunAsync("cluster resume --rate 5000"));
        }

        Task KillFirstZoneAsync() => Task.WhenAll(nodes.Silos.Take(2).Select(silo => silo.KillAsync()));
    }

    [Fact]
    public async Task The_commands_show_the_losses_ask_for_consent_and_keep_the_weight_of_a_replaced_node()
    {
        await using var nodes = new GrowingNodes(5, Settings) { ZoneOf = ZoneOf };
        await nodes.StartAsync(4);
        var init = $"init --weights 2,1,1,1 --direct {nodes.Addresses[3]}";
        Assert.Contains("The zone 'east' can acknowledge a write alone", await nodes.RunAsync(init, exitCode: 2));
        await nodes.CreateAsync(4);
        (string Arguments, int ExitCode, string Message)[] wrong =
        [
            ("2 1 1 1", 2, @"the zone +east +3 +NO +MAY BE LOST\s+the zone +west +2 +yes[\s\S]*--accept-risk"),
            ("9 1 1 1", 2, "Replica 0 can acknowledge a write alone"),
            ("2 1 1", 2, "3 weights for 4 replicas"),
            ("2 1 1 0", 1, "'0', but must be a whole number from 1 to 9"),
            ("2 1 1 1 --team 3", 2, "no shard 3"),
        ];
        foreach (var (arguments, exitCode, message) in wrong)
        {
            Assert.Matches(message, await nodes.RunAsync($"cluster weights {arguments}", exitCode));
        }

        await Eventually.HoldsAsync(async () => (await nodes.RunAsync("status")).Contains("One more node may stop"));
        Assert.Contains("epoch 1;", await nodes.RunAsync("cluster show"));
        await nodes.RunAsync("cluster weights 3,1,1,1 --accept-risk");
        var status = await nodes.RunAsync("status");
        await nodes.StartAsync(5);
        var abroad = await nodes.RunAsync($"cluster replace --slot 2 --with {nodes.Addresses[4]}", exitCode: 2);
        await nodes.RunAsync($"cluster replace --slot 0 --with {nodes.Addresses[4]}");
        var removal = await nodes.RunAsync("cluster remove --slot 1", exitCode: 2);

        Assert.Matches(@"accept 4 votes, and they have 6\)\s+No node may stop", status);
        Assert.Contains(
            "With the weights 1 1 1 3, operations need 4 of 6 votes.", await nodes.RunAsync("cluster weights"));
        Assert.Contains("--accept-risk", abroad);
        Assert.Contains("Replica 4 can acknowledge a write alone", removal);
    }

    [Fact]
    public async Task A_dead_node_is_replaced_only_by_a_spare_of_its_own_zone()
    {
        var settings = new Dictionary<string, string>(Settings) { ["CasPaxos:Cluster:ReplaceAfter"] = "00:00:20" };
        await using var nodes = new GrowingNodes(6, settings) { ZoneOf = node => node == 4 ? "west" : ZoneOf(node) };
        await nodes.CreateAsync(4, "init --weights 2,1,1,1 --accept-risk");
        await nodes.StartAsync(5);
        await Eventually.HoldsAsync(async () => (await nodes.RunAsync("cluster auto")).Contains(nodes.Addresses[4]));
        await Task.Delay(TimeSpan.FromSeconds(15)); // The planner looks every ten seconds, and then knows the zones.

        await nodes.Silos[0].KillAsync();
        await Eventually.HoldsAsync(() => Task.FromResult(
            nodes.Silos.Any(silo => silo.ReadLog().Contains("no spare in its zone", StringComparison.Ordinal))));
        await nodes.StartAsync(6);
        await Eventually.HoldsAsync(async () => (await nodes.RunAsync("cluster history")).Contains("finished: "));

        Assert.Matches($@"{nodes.Addresses[5]} +member +2", await nodes.RunAsync("cluster show"));
    }

    private static string ZoneOf(int node) => node is 2 or 3 ? "west" : "east";

    private static Task<Outcome> WriteAsync(IRegisterClient registers) => Eventually.ReachedAsync(
        () => registers.PutAsync(new RegisterKey("probe"), new byte[1]), outcome => outcome is Outcome.Applied);
}
