using CasPaxos.Client.Tests;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Queries.Tests;

/// <summary>PostgreSQL, and one silo with the view and the projection. Its tests run one after the other.</summary>
public sealed class ShopFixture : IAsyncLifetime
{
    private PostgresServer? _postgres;

    public ShopCluster Shop { get; } = new(members: 1);

    public PostgresServer Postgres =>
        _postgres ?? throw Xunit.Sdk.SkipException.ForSkip(PostgresBinaries.SkipReason!);

    /// <summary>Null if PostgreSQL is not installed.</summary>
    public string? Database { get; private set; }

    /// <summary>Ends a wait that would otherwise hang the suite.</summary>
    public static CancellationToken Limit => new CancellationTokenSource(TimeSpan.FromMinutes(3)).Token;

    /// <summary>Requires rows in the view after one barrier, and in the projection some time later.</summary>
    public static async Task RequireAsync<T>(
        ShopCluster shop, string? database, Func<ShopDb, IQueryable<T>> query, params T[] expected)
    {
        await shop.View.CatchUpAsync(Limit);
        await using var view = await shop.View.OpenAsync(Limit);
        Assert.Equal(expected, await query(view).ToListAsync());
        if (database is not null)
        {
            await using var projection = ShopCluster.Connect(database);
            projection.ChangeTracker.QueryTrackingBehavior = QueryTrackingBehavior.NoTracking;
            await Eventually.ReachedAsync(
                async () => string.Join('\n', await query(projection).ToListAsync(Limit)),
                found => found == string.Join('\n', expected)).WaitAsync(Limit);
        }
    }

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _postgres = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
            Database = await ShopCluster.CreateDatabaseAsync(_postgres, "shared");
        }

        Shop.Build = ShopCluster.WithQueries(Database)
            + (silo => silo.AddCasPaxosGrainStorageAsDefault(options => options.BinaryGrainTypes.Add("basket"))
                .Configure<CasPaxosOptions>(static options => options.Timeout = TimeSpan.FromSeconds(30)));
        await Shop.CreateAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Shop.DisposeAsync();
        await (_postgres?.DisposeAsync() ?? default);
    }

    internal static CliProcess StartCommand(ShopCluster shop, params string[] arguments) => CliProcess.Start(
        arguments,
        new Dictionary<string, string>
        {
            ["CASPAXOS_DIRECT"] = string.Join('|', shop.Nodes.Take(3).Select(static node => node.OriginalString)),
            ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
            ["CASPAXOS_ALLOW_SHARED_SERVER"] = "true",
        });

    internal static async Task<CliResult> RunCommandAsync(ShopCluster shop, int exitCode, params string[] arguments)
    {
        using var command = StartCommand(shop, arguments);
        var result = await command.EndAsync();
        Assert.True(result.ExitCode == exitCode, $"{result}");
        return result;
    }
}

[CollectionDefinition(nameof(ShopFixture))]
public sealed class ShopCollection : ICollectionFixture<ShopFixture>;
