using System.Data.Common;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Client.Tests;

/// <summary>A rejoin also works for a process that reaches its databases in a way of its own.</summary>
[Trait("Category", "Slow")]
public sealed class RejoinAddressTests
{
    [Theory]
    [InlineData(DatabaseProduct.Postgres)]
    [InlineData(DatabaseProduct.MariaDb)]
    public async Task A_pool_that_keeps_connections_to_the_former_primary_hides_no_promotion(DatabaseProduct product)
    {
        await using var cluster = await FailoverServers.StartAsync(product);
        await using var pool = NewPool(product, cluster.AddressOf(1));
        foreach (var kept in await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => OpenAsync(pool))))
        {
            await kept.DisposeAsync();
        }

        using var opened = await OpenAsync(slot => slot == 1
            ? DatabaseStores.Of(pool, invariant: null, slot, PatientOptions.Acceptors)
            : DatabaseStores.Of(cluster.AddressOf(slot), slot, PatientOptions.Acceptors));
        var client = new RegisterClient(
            opened.Configuration,
            stripes: 1,
            (known, _) => [.. opened.Open(known).Select(static IAcceptor? (slot) => slot?.Acceptor)],
            static _ => 0,
            options: PatientOptions.Client);
        using var rejoiner = new Rejoiner(client, known => opened.Open(known), opened.Members.FindNew);
        await cluster.PromoteAsync(await cluster[1].CopyFilesAsync());

        cluster.Switch(1);
        await rejoiner.RunAsync(default);

        Assert.Equal(2, client.Configuration.Epoch);
        Assert.Null((await opened.Open(client.Configuration)[1]!.StatusAsync(default)).Problem);

        // The next rejoin examines replica 1, whose former primary still runs.
        await cluster[0].PromoteAsync();
        await RejoinSuite.RunAsync(rejoiner);

        Assert.Equal(3, client.Configuration.Epoch);
    }

    [Fact]
    public async Task After_a_rejoin_a_database_that_is_down_is_still_expected_at_the_address_in_the_settings()
    {
        await using var cluster = await FailoverServers.StartAsync(DatabaseProduct.Postgres);
        var former = cluster.Client.Configuration.Incarnations[1];
        await cluster[1].PromoteAsync();
        await cluster.StartSiloAsync();
        await cluster.RejoinedAsync(1, former);
        await cluster[2].Server.KillAsync();

        using var opened =
            await OpenAsync(slot => DatabaseStores.Of(cluster.ServerOf(slot), slot, PatientOptions.Acceptors));

        Assert.Equal($"127.0.0.1:{cluster[2].Port}/{FailoverServers.Database}", opened.Slots[2].Address);
    }

    private static DbDataSource NewPool(DatabaseProduct product, string address) => product == DatabaseProduct.Postgres
        ? NpgsqlDataSource.Create(address)
        : new MySqlConnector.MySqlDataSource(Regex.Replace(address, "Invariant=[^;]*;?", ""));

    private static Task<DbConnection> OpenAsync(DbDataSource pool) => pool.OpenConnectionAsync().AsTask();

    private static Task<OpenedCluster> OpenAsync(Func<int, ISlotStore> store) =>
        ClusterSlots.OpenAsync([.. Enumerable.Range(0, 3).Select(store)], DatabaseStores.Find, false, default);
}
