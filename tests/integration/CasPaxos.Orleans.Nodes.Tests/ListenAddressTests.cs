namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Where a node listens.</summary>
public sealed class ListenAddressTests
{
    [Theory]
    [InlineData("http://db0:7070", null, "*:7070")]
    [InlineData("http://10.0.0.5:7070", null, "*:7070")]
    [InlineData("https://[fd00::5]", null, "*:443")]
    [InlineData("http://LocalHost:7070", null, "localhost:7070")]
    [InlineData("http://127.0.0.2:7070", null, "127.0.0.2:7070")]
    [InlineData("http://[::1]:7070", null, "[::1]:7070")]
    [InlineData("http://db0:7070", "0.0.0.0:1", "0.0.0.0:1")]
    [InlineData("http://db0:7070", "[fd00::5]:1", "[fd00::5]:1")]
    [InlineData("http://db0:7070", "[::]:1", "*:1")]
    [InlineData("http://db0:7070", "*:1", "*:1")]
    [InlineData("http://db0:7070", "localhost:1", "localhost:1")]
    public void A_node_listens_wherever_its_address_may_lead(string node, string? listen, string expected) =>
        Assert.Equal(
            expected, ListenAddress.Describe(new CasPaxosClusterOptions { Node = node, Listen = listen }.EndPoint));

    [Theory]
    [InlineData("::1:7070")]
    [InlineData("[::1]")]
    [InlineData("*:0")]
    [InlineData("localhost:65536")]
    [InlineData("db0:7070")]
    public void An_address_without_a_port_or_with_a_name_is_refused(string listen) =>
        Assert.Null(ListenAddress.Read(listen));
}
