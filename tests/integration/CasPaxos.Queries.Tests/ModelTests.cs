using CasPaxos.Orleans.Queries;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Queries.Tests;

/// <summary>Models in which a mapping would delete rows of others, or leave its own behind, are refused.</summary>
public sealed class ModelTests
{
    [Fact]
    public void A_row_may_own_entities_but_no_foreign_key_may_name_it_and_no_navigation_leave_it()
    {
        using var db = new LinkedDb();

        Assert.StartsWith("Note has a foreign key to OrderRow", RowWriter.FindProblem(db, [typeof(OrderRow)]));
        Assert.StartsWith("Note has a foreign key to OrderRow", RowWriter.FindProblem(db, [typeof(Note)]));
        Assert.Null(RowWriter.FindProblem(db, [typeof(Parcel)]));
    }

    [Fact]
    public void Two_projections_cannot_share_a_row_type()
    {
        var refusal = Assert.Throws<ArgumentException>(() => new HostBuilder().UseOrleans(silo => silo
            .AddCasPaxosProjection<ShopDb>("one", 1, ShopDb.Map(1))
            .AddCasPaxosProjection<ShopDb>("two", 1, ShopDb.Map(1))).Build());

        Assert.Contains("'one' and 'two' share a row type", refusal.Message, StringComparison.Ordinal);
    }

    private sealed record Note(int Id)
    {
        public OrderRow? Order { get; init; }
    }

    private sealed record Parcel(int Id)
    {
        public List<ItemRow> Items { get; init; } = [];
    }

    private sealed class LinkedDb() : DbContext(new DbContextOptionsBuilder().UseSqlite().Options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder
            .AddCasPaxos(typeof(OrderRow), typeof(Note), typeof(Parcel))
            .Entity<Parcel>().OwnsMany(parcel => parcel.Items).ToJson();
    }
}
