// The projection of the samples. Writer.cs runs it on a release, and the tests run it on today's build.
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Migration.Tests;

public interface ICustomerGrain : IGrainWithStringKey
{
    Task<string> GetBasketAsync();
}

public sealed class CustomerGrain([PersistentState("basket")] IPersistentState<string> basket) : Grain, ICustomerGrain
{
    public Task<string> GetBasketAsync() => Task.FromResult(basket.State);
}

public sealed record BasketRow(string Id, string Content);

public sealed class ReportDb(DbContextOptions<ReportDb> options) : DbContext(options)
{
    public DbSet<BasketRow> Baskets => Set<BasketRow>();

    public static ReportDb Open(string database) =>
        new(new DbContextOptionsBuilder<ReportDb>().UseNpgsql(database).Options);

    public static void AddProjection(ISiloBuilder silo, string database, Action<string> onMapped)
    {
        silo.Services.AddDbContextFactory<ReportDb>(db => db.UseNpgsql(database));
        silo.AddCasPaxosProjection<ReportDb>("reports", version: 1, map => map.State<ICustomerGrain, string, BasketRow>(
            "basket",
            (id, content) =>
            {
                onMapped(content);
                return [new($"{id.Key}", content)];
            }));
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddCasPaxos(typeof(BasketRow));
}
