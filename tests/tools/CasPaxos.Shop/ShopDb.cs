using CasPaxos.Orleans;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Shop;

public sealed record OrderRow(string Id, string City, long Total, int Mapping);

public sealed record ItemRow(long Basket, string Item);

public sealed record DepositRow(string Account, int Number, long Amount);

/// <summary>The tables of both the view and the projection.</summary>
public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    /// <summary>The mapping throws for an order from here.</summary>
    public const string Nowhere = "nowhere";

    public DbSet<OrderRow> Orders => Set<OrderRow>();

    public DbSet<ItemRow> Items => Set<ItemRow>();

    public DbSet<DepositRow> Deposits => Set<DepositRow>();

    /// <param name="mapping">Goes into each order's row, so that tests see which code has made it.</param>
    public static Action<GrainMap> Map(int mapping) => map => map
        .State<IOrderGrain, Order, OrderRow>("order", (id, order) => order.City == Nowhere
            ? throw new TimeoutException($"There is no city '{order.City}'.")
            : [new($"{id.Key}", order.City!, order.Total, mapping)])
        .State<BasketGrain, Basket, ItemRow>(
            "state", (id, basket) => basket.Items.Select(item => new ItemRow(id.GetIntegerKey(), item)))
        .Events<IAccount, Deposited, DepositRow>((id, number, deposit) => [new($"{id.Key}", number, deposit.Amount)]);

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.HasDefaultSchema("Shop").AddCasPaxos(typeof(OrderRow), typeof(ItemRow), typeof(DepositRow));
        modelBuilder.Entity<OrderRow>().HasIndex(row => row.City);
        modelBuilder.Entity<ItemRow>().HasKey(row => new { row.Basket, row.Item });
        modelBuilder.Entity<DepositRow>().ToTable(table => table.HasCheckConstraint("positive", "\"Amount\" > 0"))
            .HasKey(row => new { row.Account, row.Number });
    }
}
