using CasPaxos.Testing;
using static CasPaxos.Client.Tests.ReplicaServers;

namespace CasPaxos.Client.Tests;

/// <summary>The status of databases that cannot be opened as a cluster has a verdict and a remedy.</summary>
[Trait("Category", "Slow")]
public sealed class LostQuorumTests
{
    [Theory]
    [InlineData(DatabaseProduct.Postgres)]
    [InlineData(DatabaseProduct.MariaDb)]
    [InlineData(DatabaseProduct.MySql)]
    public async Task The_remedy_fits_the_cause(DatabaseProduct product)
    {
        await using var cluster = await StartAsync(product, count: 3);
        string[] direct = [.. cluster.Direct.SelectMany(server => new[] { "--direct", cluster.OwnerOf(server) })];

        await Task.WhenAll(cluster[1].PromoteAsync(), cluster[2].PromoteAsync());
        var promoted = await cluster.RunAsync("status");
        await Task.WhenAll(cluster[1].Server.KillAsync(), cluster[2].Server.KillAsync());
        var shown = await CliProcess.OnTerminalAsync(["status", .. direct]);
        var json = await cluster.RunAsync("status", "--json");
        await cluster[0].Server.KillAsync();
        var none = await cluster.RunAsync("status");

        Assert.Equal((4, 4, 4, 6), (promoted.ExitCode, shown.ExitCode, json.ExitCode, none.ExitCode));
        Assert.Contains("quorum: NO (1 of 3 replicas serve", promoted.Text);
        Assert.Contains("caspaxos cluster confirm-promotion --replica 1", promoted.Errors);
        Assert.Matches(
            "(?s)NO QUORUM: 1 of 3 replicas serve.*Replica 2 does not serve.*What to do: .*start .*SERVES", shown.Text);
        Assert.Equal((false, "unavailable"), (json.Json.GetProperty("quorum").GetBoolean(), json.Field("outcome")));
        Assert.Matches("(?s)NO QUORUM: no replica answers.*What to do: check the addresses", none.Errors);
    }
}
