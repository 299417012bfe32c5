using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Testing;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The setting <see cref="CasPaxosClusterOptions.PlaceGrainsNearState"/>.</summary>
public sealed class PlacementTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task After_the_silos_have_grown_each_grain_runs_on_the_team_that_stores_its_state()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3, spares: 3));
        cluster.Configure = silo => silo.Configure<CasPaxosClusterOptions>(
            options => (options.PlaceGrainsNearState, options.ReplaceAfter) = (true, TimeSpan.FromSeconds(10)));
        await cluster.StartAsync(0, 1, 2);
        await cluster.StartAsync(3, 4, 5);
        var hosts = Enumerable.Range(0, 6).Select(silo => cluster[silo].GetRequiredService<RegisterHost>()).ToList();
        var client = hosts[0].Registers.Client;
        await new HealingCommands(client).LetGrowAsync(0, "Ada", default);
        await Eventually.HoldsAsync(() => Task.FromResult(hosts.TrueForAll(host => host.View.Configuration.Map is
            { Teams: [{ HasLeftovers: false }, _], Layout: > 0 })));

        var (grains, configuration) = (cluster[0].Client, hosts[0].View.Configuration);
        var teamsUsed = new HashSet<int>();
        for (var number = 0; number < 40; number++)
        {
            var note = grains.GetGrain<INoteGrain>($"{number:00}/ä%");
            await note.WriteAsync("text");
            var address = await grains.GetGrain<IManagementGrain>(0).GetActivationAddress(note);
            var node = Enumerable.Range(0, 6)
                .Single(silo => cluster[silo].GetRequiredService<ILocalSiloDetails>().SiloAddress.Equals(address));
            var team = configuration.For((await client.ListAsync("grains/")).Registers[^1].Key);

            Assert.Contains(
                cluster.AddressOf(node), team.All.ToList().Select(one => configuration.Members[one].Address));
            teamsUsed.Add(team.Holder.Team);
        }

        Assert.Equal(2, teamsUsed.Count);
    }

    [Fact]
    public async Task A_silo_with_another_default_placement_refuses_the_setting()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        cluster.Configure = silo => silo
            .Configure<CasPaxosClusterOptions>(options => options.PlaceGrainsNearState = true)
            .Services.AddSingleton<PlacementStrategy, RandomPlacement>();

        Assert.Matches("PlaceGrainsNearState.*RandomPlacement", await cluster.RefuseAsync(0));
    }
}
