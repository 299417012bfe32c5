namespace CasPaxos.Orleans.GrainStorage.Tests;

public sealed class CallExpiryTests
{
    [Fact]
    public void Calls_on_states_without_a_rule_share_one_object()
    {
        var expiry = new ExpiringSilo([new("test", "cart", ExpiringSilo.Age)]).Expiry;
        var type = GrainType.Create("test");

        var shared = expiry.ForCall<TestState>(type, "address");

        Assert.Same(shared, expiry.ForCall<TestState>(type, "orders"));
        Assert.NotSame(shared, expiry.ForCall<TestState>(type, "cart"));
    }
}
