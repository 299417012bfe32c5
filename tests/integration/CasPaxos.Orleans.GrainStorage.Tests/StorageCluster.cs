using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Hosting;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>One cluster of databases for all tests that do not harm them.</summary>
public sealed class SharedDatabases : IAsyncLifetime
{
    private PostgresTestCluster? _postgres;

    public IReadOnlyList<string> ConnectionStrings => _postgres?.ConnectionStrings ?? [];

    internal PostgresTestCluster Postgres => _postgres!;

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _postgres = await PostgresTestCluster.StartAsync(server: new PostgresServerOptions { InMemory = true });
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_postgres is not null)
        {
            await _postgres.DisposeAsync();
        }
    }

    public static void Need() => Skip.For(PostgresBinaries.SkipReason);
}

/// <summary>The tests that share the databases. They run one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class SharedDatabasesTests : ICollectionFixture<SharedDatabases>
{
    public const string Name = "shared databases";
}

/// <summary>Silos whose grains store their states in registers.</summary>
internal static class StorageCluster
{
    /// <summary>Starts silos in this process.</summary>
    /// <param name="databases">The databases of the registers.</param>
    /// <param name="silos">How many silos.</param>
    /// <param name="service">True for the register service; false for storages that use the databases directly.</param>
    /// <param name="serviceId">The service id; null for a new one.</param>
    /// <param name="configure">Changes the options of the storages.</param>
    public static Task<TestCluster> StartAsync(
        IReadOnlyList<string> databases,
        int silos,
        bool service,
        string? serviceId = null,
        Action<CasPaxosGrainStorageOptions>? configure = null)
    {
        return TestCluster.StartAsync(new()
        {
            Store = service ? new TestStore.Postgres(databases) : new TestStore.Given(),
            Silos = silos,
            ServiceId = serviceId ?? $"{Guid.NewGuid():N}",
            ClusterId = $"{Guid.NewGuid():N}",
            Configure = silo => silo
                .AddCasPaxosGrainStorageAsDefault(Configure).AddCasPaxosGrainStorage("PubSubStore", Configure)
                .AddMemoryStreams(ListenerGrain.Provider).UseTransactions()
                .Services.AddGrainDirectory(SplitDirectory.Name, static (_, _) => new SplitDirectory()),
            ConfigureClient = static _ => { },
        });

        void Configure(CasPaxosGrainStorageOptions options)
        {
            foreach (var database in service ? [] : databases)
            {
                options.ConnectionStrings.Add(database);
            }

            configure?.Invoke(options);
        }
    }

    /// <summary>Returns null if the grain is not active.</summary>
    public static IGrainContext? FindActivation(this TestCluster cluster, IGrain grain)
    {
        var catalog = typeof(ISiloLifecycle).Assembly.GetType("Orleans.Runtime.ActivationDirectory")!;
        return cluster.Silos
            .SelectMany(silo => (IEnumerable<KeyValuePair<GrainId, IGrainContext>>)silo.GetRequiredService(catalog))
            .FirstOrDefault(one => one.Key == grain.GetGrainId()).Value;
    }

    /// <summary>Ends the activation of a grain, if it has one.</summary>
    public static Task DeactivateAsync(this TestCluster cluster, IGrain grain)
    {
        var activation = cluster.FindActivation(grain);
        activation?.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "A test asks for it."));
        return activation?.Deactivated ?? Task.CompletedTask;
    }
}
