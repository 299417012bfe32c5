using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Storage;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;

namespace CasPaxos.Queries.Tests;

/// <summary>A view keeps its file, because the rows of a trimmed log cannot be made again.</summary>
[Collection(nameof(ShopFixture))]
public sealed class ViewUpgradeTests : IAsyncLifetime
{
    private ShopCluster Shop { get; } = new(members: 1);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();

    [Fact]
    public async Task A_file_of_0_5_from_another_culture_is_mapped_again_in_place()
    {
        Shop.Build = ShopCluster.WithQueries(database: null);
        await Shop.CreateAsync();
        await Task.WhenAll(
            Shop.Order("1").SetAsync("Oslo", 1),
            Shop.Account("trimmed").DepositAsync(1, 2),
            Shop.Account("whole").DepositAsync(3));
        await Shop.View.CatchUpAsync(ShopFixture.Limit);
        var log = ((EventProvider)Shop.Running[0].Services.GetRequiredKeyedService<ILogViewAdaptorFactory>("Default"))
            .Logs.GetLog(GrainLogNames.EventsOf(ShopCluster.Service, Shop.Account("trimmed").GetGrainId()));
        Assert.Equal(1, (await log.TrimAsync((await log.GetStateAsync())!, before: 1)).First);
        await Shop.StopAsync(0);
        var renamed = Shop.Folder.PathOf("0", "views", "shop.v1.0123456789abcdef.01234567.db");
        File.Move(Directory.GetFiles(Shop.Folder.PathOf("0", "views"), "*.db").Single(), renamed);
        await using (var file = new SqliteConnection($"Data Source={renamed};Pooling=false"))
        {
            await file.OpenAsync();
            await using var age = new SqliteCommand(
                "PRAGMA user_version = 0; UPDATE Orders SET Total = 9; UPDATE Deposits SET Amount = 9 WHERE Amount = 3",
                file);
            await age.ExecuteNonQueryAsync();
        }

        await Shop.StartAsync(0);

        Assert.Equal(0, await Shop.View.CatchUpAsync(ShopFixture.Limit));
        await using var db = await Shop.View.OpenAsync(ShopFixture.Limit);
        Assert.Equal([1, 2, 3], db.Deposits.Select(row => row.Amount).OrderBy(amount => amount));
        Assert.Equal(1, (await db.Orders.SingleAsync()).Total);
        Assert.True(File.Exists(renamed));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("CREATE INDEX other ON t (a);", false)]
    [InlineData("INSERT INTO t VALUES ('other');", false)]
    [InlineData("UPDATE caspaxos_followers SET service = 'other';", false)]
    public void A_file_with_another_name_needs_the_same_source_tables_and_seeds(string change, bool fits)
    {
        const string Heads = "CREATE TABLE caspaxos_followers (cluster, service, version, shape);";
        const string Table = "CREATE TABLE t (a); INSERT INTO t VALUES ('seed');";
        SQLitePCL.Batteries_V2.Init();
        var path = Shop.Folder.PathOf("view.db");
        using (var file = new SqliteConnection($"Data Source={path};Pooling=false"))
        {
            file.Open();
            using var fill = new SqliteCommand(
                $"{Heads}{Table} INSERT INTO caspaxos_followers VALUES ('{Guid.Empty}', 'shop', 1, 's'); {change}",
                file);
            fill.ExecuteNonQuery();
        }

        Assert.Equal(fits, new Orleans.Queries.ViewSchema(new(Guid.Empty, "shop", 1, "s"), Table + Heads).Fits(path));
    }
}
