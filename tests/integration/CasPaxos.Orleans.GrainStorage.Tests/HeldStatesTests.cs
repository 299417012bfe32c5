using CasPaxos.Orleans.Storage.Expiring;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public sealed class HeldStatesTests
{
    /// <summary>Otherwise a seed of the expiry simulation gives another execution in each process.</summary>
    [Fact]
    public void The_order_of_renewals_does_not_depend_on_hash_codes()
    {
        var grains = Enumerable.Range(100, 100).Select(static number => GrainId.Create("basket", $"{number}")).ToList();
        var hold = new Hold("cart", new(null, null, TimeSpan.FromHours(1)), Stamp: 0);
        var silo = new ExpiringSilo([hold.Rule]);
        silo.Active.UnionWith(grains);
        var held = new HeldStates(silo);
        grains.ForEach(grain => held.Add(grain, hold, keepsStamp: false));

        var stale = held.FindStale(now: 1);

        Assert.Equal(grains, stale.Select(static one => one.Grain));
    }
}
