using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Expiry deletes the state of a grain that no silo lists, and an undo deactivates the listed ones.</summary>
public sealed class LocalActivationTests
{
    [Fact]
    public async Task Only_its_own_silo_lists_an_activation_until_it_has_ended()
    {
        await using var own = await new SingleSilo(new TestStore.Memory()).StartAsync();
        await using var other = await new SingleSilo(new TestStore.Memory()).StartAsync();
        var grain = new Visit(Start.None).On(own);

        await grain.StayAsync(TimeSpan.Zero);
        var activation = Assert.Single(ListOn(own));
        Assert.Empty(ListOn(other));

        await grain.CloseAsync();
        await activation.Deactivated;
        Assert.Empty(ListOn(own));

        IEnumerable<IGrainContext> ListOn(SingleSilo silo) =>
            silo.Services.GetRequiredService<LocalActivations>().All.Where(one => one.GrainId == grain.GetGrainId());
    }
}
