using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

public sealed class PageLimitTests
{
    [Fact]
    public async Task A_page_keeps_its_limit_although_two_slots_list_different_registers()
    {
        var cluster = new Cluster();
        await cluster.ClientWithout(0).PutAsync(new RegisterKey("a"), Bytes("1"));
        await cluster.ClientWithout(1).PutAsync(new RegisterKey("b"), Bytes("2"));
        var client = cluster.ClientWithout(2);
        await client.PutAsync(new RegisterKey("c"), Bytes("3"));

        var first = await client.ListAsync(new ListQuery("") { Limit = 2 });
        var second = await client.ListAsync(new ListQuery("") { Limit = 2, After = first.Next });

        Assert.Equal(["a", "b"], first.Registers.Select(static one => one.Key.Text));
        Assert.Equal(["c"], second.Registers.Select(static one => one.Key.Text));
    }
}
