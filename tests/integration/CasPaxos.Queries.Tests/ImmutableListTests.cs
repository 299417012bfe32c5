using System.Collections.Immutable;
using CasPaxos.Orleans;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

/// <summary>A row with immutable lists of simple values, which Entity Framework cannot create.</summary>
[Collection(nameof(ShopFixture))]
public sealed class ImmutableListTests : IAsyncLifetime
{
    private ShopCluster Shop { get; } = new(members: 1);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();

    [Fact]
    public async Task A_view_stores_searches_and_returns_them()
    {
        Shop.Build = silo => silo.AddCasPaxosView<TripDb>("trips", version: 1, map => map
            .State<IOrderGrain, Order, Trip>("order", (_, order) =>
                [new((long)order.Total, [order.City!, "Rome"], [(int)order.Total, 7])]));
        await Shop.CreateAsync();
        await Task.WhenAll(Shop.Order("1").SetAsync("Oslo", 1), Shop.Order("2").SetAsync("Bern", 2));

        var view = Shop.Get<IGrainView<TripDb>>();
        Assert.Equal(0, await view.CatchUpAsync(ShopFixture.Limit));
        await using var db = await view.OpenAsync(ShopFixture.Limit);

        var trip = await db.Set<Trip>().SingleAsync(row => row.Cities.Any(city => city == "Bern"));
        Assert.Equal("Bern Rome 2 7", string.Join(' ', trip.Cities.Concat(trip.Days.Select(day => $"{day}"))));
        Assert.Equal(1, (await db.Set<Trip>().SingleAsync(row => row.Days.Contains(1))).Id);
        Assert.Equal([1, 7], await db.Set<Trip>().Where(row => row.Id == 1).Select(row => row.Days).SingleAsync());
    }

    internal sealed record Trip(long Id, ImmutableList<string> Cities, ImmutableList<int> Days);

    internal sealed class TripDb(DbContextOptions<TripDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddCasPaxos(typeof(Trip));
    }
}
