using CasPaxos.Simulation.Damage;

namespace CasPaxos.Simulation.Tests;

public sealed class DamageTests
{
    [Fact]
    public void An_unreadable_register_is_reported_in_any_order_of_replies_and_no_other_attempt_waits()
    {
        var results = SeedLoop.Require(DamageRun.Run, first: 0, count: 2_000);

        Assert.InRange(results.Sum(static result => result.Unreadable), 400, 1_600);
        Assert.Equal(results[..10], SeedLoop.Require(DamageRun.Run, first: 0, count: 10));
    }
}
