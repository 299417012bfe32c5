using System.Net;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Shop;

/// <summary>Silos of the shop in this process, each with a real node. Those after the members are spares.</summary>
public sealed class ShopCluster(int members, int spares = 0) : IAsyncDisposable
{
    public const string Service = "shop";

    private readonly WebApplication?[] _silos = new WebApplication?[members + spares];
    private readonly int[] _ports = [.. Enumerable.Range(0, 2 * (members + spares)).Select(_ => FreePorts.Next())];

    public TemporaryFolder Folder { get; } = new("caspaxos-shop-");

    public RecordingLogger Log { get; } = new();

    public Uri[] Nodes { get; } =
        [.. Enumerable.Range(0, members + spares).Select(_ => new Uri($"http://127.0.0.1:{FreePorts.Next()}"))];

    /// <summary>The build of the silos that start from now on.</summary>
    public Action<ISiloBuilder> Build { get; set; } = static _ => { };

    public IReadOnlyList<WebApplication> Running => [.. _silos.OfType<WebApplication>()];

    public string Gateway => $"127.0.0.1:{_ports[1]}";

    public IGrainView<ShopDb> View => Get<IGrainView<ShopDb>>();

    public static ISiloBuilder AddProviders(ISiloBuilder silo) => silo
        .AddCasPaxosStateUpgrade<FirstBasket, Basket>(old => new() { Items = [.. old.Items.Split(',')] })
        .AddCasPaxosLogConsistencyProviderAsDefault();

    /// <summary>Returns a build with the view, and with the projection if there is a database.</summary>
    public static Action<ISiloBuilder> WithQueries(string? database, int version = 1, int? mapping = null) => silo =>
    {
        silo.AddCasPaxosView<ShopDb>("shop", version, ShopDb.Map(mapping ?? version));
        if (database is not null)
        {
            silo.Services.AddPooledDbContextFactory<ShopDb>(
                db => db.UseNpgsql(database, one => one.EnableRetryOnFailure()));
            silo.AddCasPaxosProjection<ShopDb>("reports", version, ShopDb.Map(mapping ?? version));
        }
    };

    public static ShopDb Connect(string database) =>
        new(new DbContextOptionsBuilder<ShopDb>().UseNpgsql(database).Options);

    /// <summary>Creates a database with the tables of the projection, and with those of Orleans.</summary>
    public static async Task<string> CreateDatabaseAsync(PostgresServer server, string name)
    {
        var database = await server.CreateDatabaseAsync(name);
        await using var db = Connect(database);
        await db.Database.EnsureCreatedAsync();
        foreach (var script in (string[])["bench/orleans/reminders.sql", "sql/orleans-storage/postgresql.sql"])
        {
            await server.ExecuteAsync(await File.ReadAllTextAsync(Checkout.PathOf(script)), name);
        }

        // Orleans' own script has no unique key.
        await server.ExecuteAsync(
            "DROP INDEX orleansstorage_record; CREATE INDEX ON orleansstorage (grainidhash, graintypehash)", name);
        return database;
    }

    public T Get<T>()
        where T : notnull => Running[0].Services.GetRequiredService<T>();

    public IOrderGrain Order(string key) => Get<IGrainFactory>().GetGrain<IOrderGrain>(key);

    public IAccount Account(string key) => Get<IGrainFactory>().GetGrain<IAccount>(key);

    public Dictionary<string, string> SettingsOf(int node) =>
        new(TestNodes.SettingsOf(Nodes[..members], 0, Folder.PathOf($"{node}")))
        {
            ["CasPaxos:Cluster:Node"] = Nodes[node].OriginalString,
            ["CasPaxos:Cluster:CanBeSpare"] = $"{spares > 0}",
        };

    public Task CreateAsync() => Task.WhenAll(
        Enumerable.Range(0, members).Select(StartAsync).Append(TestNodes.InitializeAsync(Nodes[..members])));

    public async Task StartAsync(int node)
    {
        var builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = Environments.Development });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Configuration.AddInMemoryCollection(SettingsOf(node)!);
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddProvider(Log);
        builder.Services.AddRouting().AddHealthChecks().AddCasPaxos();
        builder.UseOrleans(silo => Build(AddProviders(silo.BeCheap())
            .ConfigureEndpoints(IPAddress.Loopback, _ports[2 * node], _ports[(2 * node) + 1])
            .Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = Service)
            .UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"))));
        var app = builder.Build();
        app.MapCasPaxosConsole();
        try
        {
            await app.StartAsync();
            _silos[node] = app;
        }
        catch
        {
            await EndAsync(app, isAbrupt: true);
            throw;
        }
    }

    /// <param name="node">The silo. Nothing happens if it does not run.</param>
    /// <param name="isAbrupt">True to give it no time, as Orleans' test cluster kills a silo.</param>
    public Task StopAsync(int node, bool isAbrupt = false) =>
        Interlocked.Exchange(ref _silos[node], null) is { } app ? EndAsync(app, isAbrupt) : Task.CompletedTask;

    public async Task RestartAsync(int node, bool isAbrupt = false)
    {
        await StopAsync(node, isAbrupt);
        await StartAsync(node);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_silos.Select((_, node) => StopAsync(node, isAbrupt: members > 1)));
        Folder.Dispose();
    }

    private static async Task EndAsync(WebApplication app, bool isAbrupt)
    {
        await app.StopAsync(new CancellationToken(isAbrupt)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await app.DisposeAsync();
    }
}
