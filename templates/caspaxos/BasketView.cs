using Microsoft.EntityFrameworkCore;

namespace Shop;

public sealed record ItemRow(string Basket, int Position, string Item);

/// <summary>The items of all baskets. Each silo keeps them in a file, and a query activates no grain.</summary>
public sealed class BasketView(DbContextOptions<BasketView> options) : DbContext(options)
{
    public DbSet<ItemRow> Items => Set<ItemRow>();

    /// <summary>Raise the version whenever you change the mapping.</summary>
    public static void AddTo(ISiloBuilder silo) => silo.AddCasPaxosView<BasketView>("baskets", version: 1, map => map
        .State<IBasketGrain, List<string>, ItemRow>(
            "basket", (id, items) => items.Select((item, position) => new ItemRow($"{id.Key}", position, item))));

    public Task<Dictionary<string, int>> CountItemsAsync(CancellationToken cancellationToken) => Items
        .GroupBy(row => row.Item)
        .Select(same => new { Item = same.Key, Count = same.Count() })
        .ToDictionaryAsync(one => one.Item, one => one.Count, cancellationToken);

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder
        .AddCasPaxos(typeof(ItemRow)).Entity<ItemRow>().HasKey(row => new { row.Basket, row.Position });
}
