using System.ComponentModel.DataAnnotations.Schema;
using CasPaxos.Orleans;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

[Collection(nameof(ShopFixture))]
public sealed class DecimalColumnTests : IAsyncLifetime
{
    private static readonly decimal[] Amounts = [-5m, 9.5m, 20m, 1234567890123456.78m, 1234567890123456.79m];

    private ShopCluster Shop { get; } = new(members: 1);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();

    [Fact]
    public async Task A_declared_type_keeps_all_digits_also_in_a_file_that_has_held_doubles()
    {
        Shop.Build = silo => silo.AddCasPaxosView<PriceDb>("prices", version: 1, map => map
            .State<IOrderGrain, Order, Price>("order", (_, order) => [new(order.Total, Amounts[order.Total])]));
        await Shop.CreateAsync();
        await Task.WhenAll(Amounts.Select((_, index) => Shop.Order($"{index}").SetAsync("Oslo", index)));
        await AssertExactAsync();
        await Shop.StopAsync(0);
        var path = Directory.GetFiles(Shop.Folder.PathOf("0", "views"), "*.db").Single();

        // The added row belongs to no state, so it stays as the rows of a trimmed log do.
        await RunAsync(
            path,
            "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = " +
            "replace(sql, 'TEXT /*for decimal(18,2)*/ COLLATE EF_DECIMAL', 'decimal(18,2)')");
        await RunAsync(
            path, "REINDEX; UPDATE Price SET Amount = Amount || ''; INSERT INTO Price (Id, Amount) VALUES (9, 7)");
        await Shop.StartAsync(0);
        await AssertExactAsync();
        await Shop.StopAsync(0);

        // Another culture gives the file another name.
        File.Move(path, Shop.Folder.PathOf("0", "views", "prices.v1.0123456789abcdef.01234567.db"));
        await Shop.StartAsync(0);

        await using var db = await Shop.Get<IGrainView<PriceDb>>().OpenAsync(ShopFixture.Limit);
        Assert.Equal(9, db.Set<Price>().Single(row => row.Amount == 7m).Id);
        Assert.Equal("ok", db.Database.SqlQuery<string>($"PRAGMA integrity_check").AsEnumerable().Single());
    }

    private static async Task RunAsync(string path, string sql)
    {
        await using var file = new SqliteConnection($"Data Source={path};Pooling=false");
        await file.OpenAsync();
        await using var command = new SqliteCommand(sql, file);
        await command.ExecuteNonQueryAsync();
    }

    private async Task AssertExactAsync()
    {
        var view = Shop.Get<IGrainView<PriceDb>>();
        Assert.Equal(0, await view.CatchUpAsync(ShopFixture.Limit));
        await using var db = await view.OpenAsync(ShopFixture.Limit);
        var rows = db.Set<Price>().Where(row => row.Id < Amounts.Length);
        var large = Amounts[3];

        Assert.Equal(Amounts, rows.OrderBy(row => row.Amount).Select(row => row.Amount));
        Assert.Equal(3, rows.Single(row => row.Amount == large).Id);
        Assert.Equal(4, rows.Single(row => row.Amount > large).Id);
        Assert.Equal(Amounts.Sum(), rows.Sum(row => row.Amount));
        Assert.Equal(3, db.Set<Price>().FromSql($"select * from Price where Amount > 10").Count());
    }

    [Index(nameof(Amount))]
    internal sealed record Price(long Id, [property: Column(TypeName = "decimal(18,2)")] decimal Amount);

    internal sealed class PriceDb(DbContextOptions<PriceDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddCasPaxos(typeof(Price)).Entity<Price>().Property(row => row.Id).ValueGeneratedNever();
    }
}
