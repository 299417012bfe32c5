using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace CasPaxos.Orleans.Nodes.Tests;

public sealed class CatchUpTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task No_node_may_stop_until_a_node_that_returns_has_all_that_it_missed()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(3));
        cluster.Configure = silo => silo.Services.AddHealthChecks().AddCasPaxos().AddCasPaxosMayStop();
        await cluster.StartAsync(0, 1, 2);
        await cluster.StopAsync(2);
        var registers = cluster[0].GetRequiredService<IRegisterClient>();
        await Parallel.ForAsync(0, 2_000, new ParallelOptions { MaxDegreeOfParallelism = 200 }, async (i, stop) =>
            Assert.IsType<Outcome.Applied>(await registers.PutAsync(new($"missed/{i}"), "v"u8.ToArray(), stop)));
        var written = DateTimeOffset.UtcNow;

        await cluster.StartAsync(2);
        var report = await Eventually.ReachedAsync(
            () => cluster[0].GetRequiredService<HealthCheckService>().CheckHealthAsync(),
            report => report.Entries["caspaxos-may-stop"].Status == HealthStatus.Healthy);

        var store = ((RegisterHealth)report.Entries["caspaxos-ready"].Data["service"]).Slots[2].Store!;
        Assert.True(store.CatchesUp && store.WholeAsOf > written, $"{store}");
        var slot = cluster[2].GetRequiredService<Direct.RegisterHost>().View.Slots[2]!;
        var rows = await slot.Acceptor.ScanAsync(new(Epoch: 1, "missed/", After: null, Limit: 10_000), default);
        Assert.Equal(2_000, rows.Rows.Count(row => !row.AcceptedBallot.IsZero));
    }
}
