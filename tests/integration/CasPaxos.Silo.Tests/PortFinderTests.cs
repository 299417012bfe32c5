namespace CasPaxos.Silo.Tests;

public sealed class PortFinderTests
{
    [Fact]
    public async Task Development_clusters_choose_their_ports_one_after_the_other()
    {
        var first = await PortFinder.TakeTurnAsync(default);
        var second = PortFinder.TakeTurnAsync(default);
        await Task.Delay(300);
        var early = second.IsCompleted;
        first!.Dispose();
        using var turn = await second.WaitAsync(TimeSpan.FromMinutes(3));

        Assert.False(early);
        Assert.NotNull(turn);
    }
}
