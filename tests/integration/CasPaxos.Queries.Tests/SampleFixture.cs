using CasPaxos.Orleans;
using CasPaxos.Testing;

namespace CasPaxos.Queries.Tests;

/// <summary>One silo with the view and the projection of samples.</summary>
public sealed class SampleFixture(ShopFixture servers) : IAsyncLifetime
{
    public ShopCluster Shop { get; } = new(members: 1);

    /// <summary>Null if PostgreSQL is not installed.</summary>
    public string? Database { get; private set; }

    public SampleJudge Judge => new(Shop.Get<IGrainFactory>());

    public IGrainView<SampleDb> View => Shop.Get<IGrainView<SampleDb>>();

    public async ValueTask InitializeAsync()
    {
        Database = PostgresBinaries.SkipReason is null
            ? await SampleDb.CreateAsync(await servers.Postgres.CreateDatabaseAsync("samples"))
            : null;
        Shop.Build = silo => SampleDb.AddTo(silo, Database);
        await Shop.CreateAsync();
        await Judge.WriteAsync(seed: 0);
    }

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();
}
