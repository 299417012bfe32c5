using CasPaxos.Orleans.Storage;
using Microsoft.EntityFrameworkCore;

namespace Shop;

public interface IOrder : IGrainWithStringKey
{
    Task<decimal> AddAsync(decimal amount);

    Task<decimal> GetAsync();
}

public interface IInvoice : IGrainWithStringKey
{
    Task<decimal> AddAsync(decimal amount);
}

[GenerateSerializer]
public sealed class Price
{
    [Id(0)]
    public long Cents { get; set; }
}

[GenerateSerializer, StateVersion(2)]
public sealed class PriceV2
{
    [Id(0)]
    public decimal Amount { get; set; }
}

/// <summary>Its state has a version, and is JSON.</summary>
public sealed class Order([PersistentState("price")] IPersistentState<PriceV2> price) : Grain, IOrder
{
    public async Task<decimal> AddAsync(decimal amount)
    {
        price.State.Amount += amount;
        await price.WriteStateAsync();
        return price.State.Amount;
    }

    public Task<decimal> GetAsync() => Task.FromResult(price.State.Amount);
}

/// <summary>Its state has a version, and is binary.</summary>
public sealed class Invoice([PersistentState("price")] IPersistentState<PriceV2> price) : Grain, IInvoice
{
    public async Task<decimal> AddAsync(decimal amount)
    {
        price.State.Amount += amount;
        await price.WriteStateAsync();
        return price.State.Amount;
    }
}

public enum Channel
{
    Mail,
    Phone = 5,
}

/// <summary>The class of a build that was rolled back.</summary>
[GenerateSerializer]
public sealed class NewerContact
{
    [Id(0)]
    public string Name { get; set; } = "";

    [Id(1)]
    public Channel Channel { get; set; }

    [Id(2)]
    public SortedSet<string> Tags { get; set; } = [];
}

[GenerateSerializer]
public sealed class Contact
{
    [Id(0)]
    public string Name { get; set; } = "";
}

public sealed record OrderRow(string Id, long Cents);

public sealed record DepositRow(string Id, int Amount);

public sealed record PurseRow(string Id, decimal Amount, DateTime Utc, DateTime Plain, DateTimeOffset At, TimeSpan Term)
{
    public static PurseRow Of(GrainId id, PriceV2 cash) => new(
        $"{id.Key}",
        cash.Amount,
        new DateTime(2026, 1, 2, 3, 4, 5, DateTimeKind.Utc),
        new DateTime(2026, 6, 7, 8, 9, 10, DateTimeKind.Unspecified),
        new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.FromHours(2)),
        TimeSpan.FromHours(36));
}

public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<OrderRow> Orders => Set<OrderRow>();

    public DbSet<DepositRow> Deposits => Set<DepositRow>();

    public DbSet<PurseRow> Purses => Set<PurseRow>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddCasPaxos(typeof(OrderRow), typeof(DepositRow), typeof(PurseRow));
}
