using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Queries.Tests;

/// <summary>Keys that look unset, and values that a database or its driver cannot take.</summary>
[Collection(nameof(ShopFixture))]
public sealed class RowValueTests(ShopFixture fixture) : IAsyncLifetime
{
    private ShopCluster Shop { get; } = new(members: 1);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();

    [Fact]
    public async Task A_row_keeps_its_key_or_fails_alone_and_rows_without_keys_are_numbered()
    {
        var database = await fixture.Postgres.CreateDatabaseAsync("values");
        await using var projection = new ValueDb(new DbContextOptionsBuilder<ValueDb>().UseNpgsql(database)
            .UseQueryTrackingBehavior(QueryTrackingBehavior.NoTracking).Options);
        await projection.Database.EnsureCreatedAsync();
        Shop.Build = silo => silo
            .ConfigureServices(services => services.AddDbContextFactory<ValueDb>(db => db.UseNpgsql(database)))
            .AddCasPaxosView<ValueDb>("values", version: 1, Map)
            .AddCasPaxosProjection<ValueDb>("values", version: 1, Map);
        await Shop.CreateAsync();

        await Task.WhenAll(Enumerable.Range(0, 6).Select(
            total => Shop.Order($"{total}").SetAsync(total switch { 2 => "😀", 4 => "offset", _ => "Oslo" }, total)));

        var view = Shop.Get<IGrainView<ValueDb>>();
        Assert.Equal(0, await view.CatchUpAsync(ShopFixture.Limit));
        await using var db = await view.OpenAsync(ShopFixture.Limit);
        Assert.Equal("00 11 22 33 44 55, 12 unkeyed", await DescribeAsync(db));
        await Eventually.ReachedAsync(
            () => DescribeAsync(projection), found => found == "00 11 22 33 55, 10 unkeyed");
        await Eventually.ReachedAsync(
            () => fixture.Postgres.ExecuteAsync("SELECT count(failure) FROM caspaxos_keys", "values"),
            count => count is 1L);
        Assert.Equal([0, 1], (await db.Set<Keyed>().FirstAsync()).Parts.Select(part => part.Id));
        foreach (var rows in (ValueDb[])[db, projection])
        {
            var cut = await rows.Set<Keyed>().SingleAsync(row => row.Total == 2);
            Assert.All([cut.Initial, cut.Initials[0], cut.Label.Text], text => Assert.Equal("\uFFFD", text));
        }
    }

    private static void Map(GrainMap map) => map
        .State<IOrderGrain, Order, Unkeyed>("order", (_, _) => [new(), new()])
        .State<IOrderGrain, Order, Keyed>("order", (_, order) =>
        [
            new(new Guid((int)order.Total, 0, 0, new byte[8]), order.Total, order.City![..1])
            {
                // Npgsql finds the offset only while it sends the row.
                Times = [DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(order.City == "offset" ? 2 : 0))],
                Parts = [new(0), new(1)],
                Initials = [order.City[..1]],
                Label = new(order.City[..1]),
            },
        ]);

    private static async Task<string> DescribeAsync(ValueDb db) =>
        string.Join(' ', (await db.Set<Keyed>().OrderBy(row => row.Total).ToListAsync())
            .Select(row => $"{row.Id.ToByteArray()[0]}{row.Total}"))
        + $", {await db.Set<Unkeyed>().CountAsync()} unkeyed";

    internal sealed record Part(int Id);

    [System.ComponentModel.DataAnnotations.Schema.ComplexType]
    internal sealed record Label(string Text);

    internal sealed record Keyed(Guid Id, long Total, string Initial)
    {
        public List<DateTimeOffset> Times { get; init; } = [];

        public List<Part> Parts { get; init; } = [];

        public string[] Initials { get; init; } = [];

        public Label Label { get; init; } = new("");
    }

    internal sealed class Unkeyed
    {
        public int Id { get; set; }
    }

    internal sealed class ValueDb(DbContextOptions<ValueDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddCasPaxos(typeof(Keyed), typeof(Unkeyed)).Entity<Keyed>().OwnsMany(row => row.Parts);
    }
}
