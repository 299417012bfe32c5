using CasPaxos.Orleans;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

/// <summary>The spaces that hold the kind of a time must not reach a column that SQL computes from it.</summary>
[Collection(nameof(ShopFixture))]
public sealed class ComputedColumnTests : IAsyncLifetime
{
    private static readonly DateTime Noon = new(2026, 2, 4, 12, 30, 0, DateTimeKind.Utc);

    private ShopCluster Shop { get; } = new(members: 1);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_computed_column_sees_the_bare_time_in_a_file_that_is_found_again(bool isOfRelease06)
    {
        Shop.Build = silo => silo.AddCasPaxosView<VisitDb>("visits", version: 1, map => map
            .State<IOrderGrain, Order, Visit>("order", (_, order) => [new((long)order.Total, Noon, "padded ")]));
        await Shop.CreateAsync();
        await Shop.Order("1").SetAsync("Oslo", 1);
        await CheckAsync();

        await Shop.StopAsync(0);
        var renamed = Shop.Folder.PathOf("0", "views", "visits.v1.0123456789abcdef.01234567.db");
        File.Move(Directory.GetFiles(Shop.Folder.PathOf("0", "views"), "*.db").Single(), renamed);
        if (isOfRelease06)
        {
            Assert.Equal("2026-02-04 12:30:00 Z|0:00 ", Execute(
                renamed,
                """
                PRAGMA writable_schema = ON;
                UPDATE sqlite_schema SET sql = replace(replace(sql, 'rtrim(/*kind*/', ''), '/*kind*/)', '');
                PRAGMA writable_schema = RESET; REINDEX Visit; UPDATE Visit SET At = At;
                SELECT Stamp || '|' || Minute FROM Visit
                """));
        }

        await Shop.StartAsync(0);

        await CheckAsync();
        Assert.Equal("ok", Execute(renamed, "PRAGMA integrity_check(Visit)"));
    }

    private static object? Execute(string path, string sql)
    {
        using var file = new SqliteConnection($"Data Source={path};Mode=ReadWrite;Pooling=false");
        file.Open();
        using var command = new SqliteCommand(sql, file);
        return command.ExecuteScalar();
    }

    private async Task CheckAsync()
    {
        var view = Shop.Get<IGrainView<VisitDb>>();
        Assert.Equal(0, await view.CatchUpAsync(ShopFixture.Limit));
        await using var db = await view.OpenAsync(ShopFixture.Limit);
        var visit = await db.Set<Visit>().SingleAsync(row => row.Stamp == "2026-02-04 12:30:00Z");
        Assert.Equal(("padded At", "30:00"), (visit.Label, visit.Minute));
        Assert.Equal((Noon, DateTimeKind.Utc), (visit.Last, visit.Last.Kind));
    }

    internal sealed record Visit(long Id, DateTime At, string Note)
    {
        public DateTime? End { get; init; }

        public string? Stamp { get; init; }

        public string? Minute { get; init; }

        public string? Label { get; init; }

        public DateTime Last { get; init; }
    }

    internal sealed class VisitDb(DbContextOptions<VisitDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            var visits = modelBuilder.AddCasPaxos(typeof(Visit)).Entity<Visit>();
            visits.Property(row => row.Stamp).HasComputedColumnSql("At || 'Z'");
            visits.HasIndex(row => row.Stamp);
            visits.Property(row => row.Minute).HasComputedColumnSql(
                "CASE WHEN \"End\" IS NULL\n  THEN substr([at], -5) END", stored: true);
            visits.Property(row => row.Label).HasComputedColumnSql("Note || 'At'");
            visits.Property(row => row.Last).HasComputedColumnSql("coalesce(\"End\", At)");
        }
    }
}
