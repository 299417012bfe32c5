using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Nodes.Tests.Zones;

/// <summary>The limit of a hold follows the distance, with default settings (rule 31).</summary>
public sealed class DistantBackupTests(ITestOutputHelper output)
{
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(DatabaseProduct.MariaDb, 170)]
    [InlineData(DatabaseProduct.Postgres, 50)]
    [InlineData(DatabaseProduct.Postgres, 190)]
    public async Task A_backup_holds_a_distant_database_beside_a_writer(DatabaseProduct product, int trip)
    {
        Skip.For(ReplicaServer.SkipReason);
        await using var scope = new TestScope();
        var server = scope.AddServer(await ReplicaServer.StartAsync(product));
        var proxy = scope.AddServer(new TcpProxy(server.Port) { Delay = TimeSpan.FromMilliseconds(trip / 2) });
        await ClusterSlots.InitializeAsync(
            StoresAt(server.Port), new(null, null, Resume: false, AllowSharedServer: true), default);
        var (near, far) = (await OpenAsync(server.Port), await OpenAsync(proxy.Port));
        await near.PutAsync(new("busy"), "v"u8.ToArray());

        var taking = Cut.TakeAsync(far, default);
        var began = System.Diagnostics.Stopwatch.StartNew();
        while (!taking.IsCompleted)
        {
            Assert.IsType<Outcome.Applied>(await near.PutAsync(new("busy"), "v"u8.ToArray()));
            await Task.Delay(20);
        }

        await using var cut = await taking;
        output.WriteLine($"The cut took {began.Elapsed}.");

        ISlotStore[] StoresAt(int port) => [DatabaseStores.Of(server.ConnectionStringAt("127.0.0.1", port), 0, new())];

        async Task<RegisterClient> OpenAsync(int port)
        {
            var opened = scope.AddClient(
                await ClusterSlots.OpenAsync(StoresAt(port), DatabaseStores.Find, allowSharedServer: true, default));
            return new(
                opened.Configuration,
                [.. opened.Slots.Select(static slot => slot.Acceptor)],
                options: new() { Timeout = TimeSpan.FromMinutes(1) });
        }
    }
}
