using CasPaxos.Client.Tests;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;
using Orleans.Storage;

namespace CasPaxos.Queries.Tests;

/// <summary>Restarts, deployments, damage and mistakes (rules Q7 and Q9).</summary>
[Collection(nameof(ShopFixture))]
[Trait("Category", "Slow")]
public sealed class LifecycleTests(ShopFixture fixture) : IAsyncLifetime
{
    private ShopCluster Shop { get; } = new(members: 1);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Shop.DisposeAsync();

    [Fact]
    public async Task A_view_keeps_its_file_through_a_restart_and_rebuilds_it_after_damage_or_for_a_new_version()
    {
        const int Orders = 2500;
        await Shop.CreateAsync();
        await Parallel.ForAsync(0, Orders, new ParallelOptions { MaxDegreeOfParallelism = 100 }, async (index, stop) =>
            await Shop.Get<IGrainStorage>().WriteStateAsync(
                "order", GrainId.Create("order", $"{index}"), new GrainState<Order>(new() { City = "Oslo" }), stop));

        await DeployAsync(version: 1, mapping: 1, expected: 1);
        var file = await DeployAsync(version: 1, mapping: 2, expected: 1);
        await Shop.StopAsync(0);
        var bytes = await File.ReadAllBytesAsync(file);
        bytes.AsSpan(bytes.Length / 2, 20_000).Fill(0xFF);
        await File.WriteAllBytesAsync(file, bytes);
        await DeployAsync(version: 1, mapping: 3, expected: 3);
        await DeployAsync(version: 2, mapping: 4, expected: 4);

        Assert.Contains(5201, Shop.Log.Ids);

        async Task<string> DeployAsync(int version, int mapping, int expected)
        {
            Shop.Build = ShopCluster.WithQueries(database: null, version, mapping);
            await Shop.RestartAsync(0);
            await using var db = await Shop.View.OpenAsync(ShopFixture.Limit);
            Assert.Equal(Orders, await db.Orders.CountAsync(row => row.Mapping == expected));
            var only = Assert.Single(Directory.GetFiles(Shop.Folder.PathOf("0", "views"), "*.db"));
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, new FileInfo(only).UnixFileMode);
            return only;
        }
    }

    [Fact]
    public async Task A_projection_is_not_written_by_a_lower_version_nor_by_another_cluster()
    {
        var database = await ShopCluster.CreateDatabaseAsync(fixture.Postgres, "versions");
        await using var db = ShopCluster.Connect(database);
        Shop.Build = ShopCluster.WithQueries(database, version: 2);
        await Shop.CreateAsync();
        await Shop.Order("1").SetAsync("Oslo", 1);
        await ShopFixture.RequireAsync(Shop, database, one => one.Orders, new OrderRow("1", "Oslo", 1, 2));

        Shop.Build = ShopCluster.WithQueries(database, version: 1);
        await Shop.RestartAsync(0);
        await Shop.Order("1").SetAsync("Oslo", 2);
        await using var staging = new ShopCluster(members: 1) { Build = ShopCluster.WithQueries(database, version: 3) };
        await staging.CreateAsync();
        await staging.Order("2").SetAsync("Rome", 3);

        await WaitForErrorAsync(staging, "delete their row in caspaxos_followers");
        await WaitForErrorAsync(Shop, "deploy it with a version above 2");
        Assert.Equal(new("1", "Oslo", 1, 2), await db.Orders.SingleAsync());

        await Shop.StopAsync(0);
        await fixture.Postgres.ExecuteAsync("""DELETE FROM "Shop".caspaxos_followers""", "versions");

        await ShopFixture.RequireAsync(staging, database, one => one.Orders, new OrderRow("2", "Rome", 3, 3));
    }

    [Fact]
    public async Task A_table_that_is_mapped_again_loses_the_grains_that_were_deleted_meanwhile()
    {
        var database = await ShopCluster.CreateDatabaseAsync(fixture.Postgres, "orphans");
        await fixture.Postgres.ExecuteAsync(
            """
            INSERT INTO "Shop"."Orders" ("Id", "City", "Total", "Mapping", caspaxos_key)
            VALUES ('deleted', '', 0, 0, 'grains/shop/order/deleted/order'), ('not ours', '', 0, 0, NULL)
            """,
            "orphans");
        Shop.Build = ShopCluster.WithQueries(database);

        await Shop.CreateAsync();

        await using var db = ShopCluster.Connect(database);
        var left = await Eventually.ReachedAsync(() => db.Orders.ToListAsync(), static rows => rows.Count < 2);
        Assert.Equal("not ours", Assert.Single(left).Id);
    }

    [Fact]
    public async Task A_silo_with_a_misspelt_state_or_a_row_outside_the_model_does_not_start()
    {
        await Shop.CreateAsync();
        (string Advice, Action<GrainMap> Map)[] mistakes =
        [
            ("It declares 'order'", map => map.State<IOrderGrain, Order, OrderRow>("Order", (_, _) => [])),
            ("AddCasPaxos(typeof(Order))", map => map.State<IOrderGrain, Order, Order>("order", (_, _) => [])),
            ("is not a JournaledGrain", map => map.Events<IOrderGrain, Deposited, OrderRow>((_, _, _) => [])),
        ];
        foreach (var (advice, map) in mistakes)
        {
            Shop.Build = silo => silo.AddCasPaxosView<ShopDb>("shop", version: 1, map);

            var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => Shop.RestartAsync(0));

            Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_expired_state_leaves_the_view_and_a_query_finds_it_at_an_earlier_time_of_the_backup()
    {
        var place = Shop.Folder.PathOf("backups");
        Shop.Build = ShopCluster.WithQueries(database: null) + (silo => silo
            .Configure<CasPaxosOptions>(
                one => (one.ContinuousBackup, one.ContinuousBackupInterval) = (place, TimeSpan.FromSeconds(1)))
            .AddCasPaxosGrainStorageAsDefault(options => options.ExpireAfter = TimeSpan.FromSeconds(10)));
        await Shop.CreateAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await Shop.Get<IGrainFactory>().GetGrain<IBasketGrain>(10).FillAsync(["apples"]);
            await ShopFixture.RequireAsync(Shop, database: null, db => db.Items, new ItemRow(10, "apples"));
            return (await QueryAsync()).Line == "1\t10";
        });
        await using var db = await Shop.View.OpenAsync(ShopFixture.Limit);
        var time = DateTimeOffset.UtcNow;

        await Eventually.HoldsAsync(async () => !await db.Items.AnyAsync());
        await Eventually.ReachedAsync(() => QueryAsync(), static newest => newest.Line == "0\t");

        Assert.Equal("1\t10", (await QueryAsync("--at", $"{time:O}")).Line);

        Task<CliResult> QueryAsync(params string[] more) => CliProcess.RunAsync(
            ["sql", "select count(*), max(integer_key) from states", "--plain", "--from", place, .. more]);
    }

    private static Task<string> WaitForErrorAsync(ShopCluster shop, string text) => Eventually.ReachedAsync(
        () => Task.FromResult(string.Concat(shop.Get<JobRunner>().Describe().Select(static job => job.LastError))),
        errors => errors.Contains(text, StringComparison.Ordinal)).WaitAsync(ShopFixture.Limit);
}
