using CasPaxos.Orleans.Direct;
using CasPaxos.Testing;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Queries.Tests;

/// <summary>The database has keys, policies or triggers that the model does not know.</summary>
[Collection(nameof(ShopFixture))]
[Trait("Category", "Slow")]
public sealed class ForeignRuleTests(ShopFixture fixture) : IAsyncLifetime
{
    private ShopCluster Shop { get; } = new(members: 1);

    private string Errors => string.Concat(Shop.Get<JobRunner>().Describe().Select(static job => job.LastError));

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();

    [Theory]
    [InlineData("invoices", "CASCADE")]
    [InlineData("lines", "SET NULL")]
    public async Task A_key_that_would_change_the_users_rows_pauses_the_projection(string table, string action)
    {
        var database = await fixture.Postgres.CreateDatabaseAsync(table);
        await using var db = new InvoiceDb(new DbContextOptionsBuilder<InvoiceDb>().UseNpgsql(database).Options);
        await db.Database.EnsureCreatedAsync();
        Shop.Build = silo => silo
            .ConfigureServices(services => services.AddDbContextFactory<InvoiceDb>(one => one.UseNpgsql(database)))
            .AddCasPaxosProjection<InvoiceDb>("invoices", version: 1, map => map.State<IOrderGrain, Order, Invoice>(
                "order", (id, order) => [new($"{id.Key}", order.Total) { Lines = { new($"{id.Key}") } }]));
        await Shop.CreateAsync();
        await Shop.Order("1").SetAsync("Oslo", 1);
        await Eventually.HoldsAsync(() => HasTotalAsync(1));
        await ExecuteAsync($"CREATE TABLE notes (id text CONSTRAINT link REFERENCES {table} ON DELETE {action})");
        await ExecuteAsync("INSERT INTO notes VALUES ('1')");

        await Shop.Order("1").SetAsync("Oslo", 2);

        await Eventually.HoldsAsync(
            async () => Errors.Contains("foreign key link", StringComparison.Ordinal) || await HasTotalAsync(2));
        Assert.Equal("1", await ExecuteAsync("SELECT id FROM notes"));
        await ExecuteAsync("ALTER TABLE notes DROP CONSTRAINT link");
        await Eventually.HoldsAsync(() => HasTotalAsync(2));

        Task<object?> ExecuteAsync(string sql) => fixture.Postgres.ExecuteAsync(sql, table);

        Task<bool> HasTotalAsync(long total) => db.Set<Invoice>().AnyAsync(one => one.Total == total);
    }

    [Fact]
    public async Task A_row_that_a_policy_or_a_function_refuses_stops_no_other()
    {
        var database = await ShopCluster.CreateDatabaseAsync(fixture.Postgres, "policies");
        await fixture.Postgres.ExecuteAsync(
            """
            CREATE ROLE clerk IN ROLE pg_read_all_data, pg_write_all_data;
            ALTER TABLE "Shop"."Orders" ENABLE ROW LEVEL SECURITY;
            CREATE POLICY north ON "Shop"."Orders" USING ("City" = 'Oslo')
            """,
            "policies");
        Shop.Build = ShopCluster.WithQueries($"{database};Options=-c role=clerk");
        await Shop.CreateAsync();
        await Shop.View.CatchUpAsync(ShopFixture.Limit);
        var file = Directory.GetFiles(Shop.Folder.PathOf("0", "views"), "*.db").Single();
        await using (var view = new SqliteConnection($"Data Source={file};Pooling=false"))
        {
            await view.OpenAsync();
            await using var trigger = new SqliteCommand(
                "CREATE TRIGGER t AFTER INSERT ON Orders WHEN new.City = 'Rome' BEGIN SELECT json(new.City); END",
                view);
            await trigger.ExecuteNonQueryAsync();
        }

        await Shop.Order("1").SetAsync("Rome", 1);
        await Shop.Order("2").SetAsync("Oslo", 2);

        await ShopFixture.RequireAsync(Shop, database, db => db.Orders.Select(row => row.Id), "2");
        Assert.Equal(1, await Shop.View.CatchUpAsync(ShopFixture.Limit));
    }

    internal sealed record Line(string Id);

    internal sealed record Invoice(string Id, long Total)
    {
        public List<Line> Lines { get; } = [];
    }

    internal sealed class InvoiceDb(DbContextOptions<InvoiceDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddCasPaxos(typeof(Invoice)).Entity<Invoice>().ToTable("invoices")
                .OwnsMany(invoice => invoice.Lines).ToTable("lines").HasKey(line => line.Id);
    }
}
