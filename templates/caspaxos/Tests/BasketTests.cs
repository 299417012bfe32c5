using CasPaxos.Orleans;
using Orleans.TestingHost;
using Xunit;

namespace Shop.Tests;

public sealed class BasketTests
{
    [Fact]
    public async Task A_basket_outlasts_its_silo_and_a_node()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        var builder = new InProcessTestClusterBuilder(initialSilosCount: 3);
        await using var nodes = await builder.UseCasPaxosClusterAsync();
        builder.ConfigureSilo((_, silo) => BasketView.AddTo(silo));
        await using var cluster = builder.Build();
        await cluster.DeployAsync(patience.Token);
        var first = cluster.Client.GetGrain<IBasketGrain>("ada");
        await first.AddAsync("apples");

        var home = await cluster.Client.GetGrain<IManagementGrain>(0).GetActivationAddress(first, patience.Token);
        Assert.NotNull(home);
        await cluster.KillSiloAsync(cluster.GetSiloForAddress(home)!, patience.Token);
        await nodes.StopNodeAsync(0);

        var survivor = cluster.GetActiveSilos().First().ServiceProvider;
        await WaitForEvictionAsync(survivor, home, patience.Token);
        var basket = survivor.GetRequiredService<IGrainFactory>().GetGrain<IBasketGrain>("ada");
        await basket.AddAsync("apples");
        Assert.Equal(["apples", "apples"], await basket.ListAsync());

        var view = survivor.GetRequiredService<IGrainView<BasketView>>();
        await view.CatchUpAsync(patience.Token);
        await using var rows = await view.OpenAsync(patience.Token);
        Assert.Equal(new() { ["apples"] = 2 }, await rows.CountItemsAsync(patience.Token));
    }

    /// <summary>Until then, calls to the grains of the killed silo fail.</summary>
    private static async Task WaitForEvictionAsync(IServiceProvider silo, SiloAddress dead, CancellationToken stop) =>
        await silo.GetRequiredService<IClusterMembershipService>().MembershipUpdates
            .FirstAsync(members => members.GetSiloStatus(dead) == SiloStatus.Dead, stop);
}
