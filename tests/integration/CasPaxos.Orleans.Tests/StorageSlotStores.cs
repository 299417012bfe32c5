using CasPaxos.Orleans.Testing;
using CasPaxos.Postgres;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;

namespace CasPaxos.Orleans.Tests;

/// <summary>One server for all storage tests that do not harm it.</summary>
public sealed class StorageServer : IAsyncLifetime
{
    public const string Collection = "storage server";

    private PostgresServer? _server;
    private int _databases;

    public PostgresServer Server => _server ?? throw new InvalidOperationException("Call Need first.");

    public static void Need() => Skip.For(PostgresBinaries.SkipReason);

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _server = await PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true });
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }
    }

    /// <summary>Makes an empty database.</summary>
    public Task<string> NewDatabaseAsync() =>
        Server.CreateDatabaseAsync($"storage_{Interlocked.Increment(ref _databases)}");

    /// <summary>Makes a database with this project's tables for grain states.</summary>
    public async Task<string> NewStorageDatabaseAsync()
    {
        var connectionString = await NewDatabaseAsync();
        await RunAsync(connectionString, Script());
        return connectionString;
    }

    /// <summary>The script that users get.</summary>
    public static string Script() =>
        File.ReadAllText(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql"));

    public static async Task RunAsync(string connectionString, string sql)
    {
        await using var source = Npgsql.NpgsqlDataSource.Create(connectionString);
        await using var command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync();
    }
}

[CollectionDefinition(StorageServer.Collection)]
public sealed class StorageServerCollection : ICollectionFixture<StorageServer>;

/// <summary>The suite with slots in PostgreSQL.</summary>
[Collection(StorageServer.Collection)]
[Trait("Category", "Slow")]
public sealed class StoragePostgresTests(StorageServer shared) : AcceptorSuite, IAsyncLifetime
{
    private readonly List<PostgresCluster> _open = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var cluster in _open)
        {
            await cluster.DisposeAsync();
        }
    }

    protected override async Task<StoreUnderTest> NewAsync()
    {
        StorageServer.Need();
        var connectionString = await shared.NewDatabaseAsync();
        var made = await PostgresCluster.InitializeAsync([connectionString]);
        return new StoreUnderTest(
            await OpenAsync(connectionString), await OpenAsync(connectionString), made.Configuration);
    }

    private async Task<IAcceptor> OpenAsync(string connectionString)
    {
        var options = new PostgresAcceptorOptions
        {
            StatementTimeout = StorageSlotHost.Patience,
            ConnectTimeout = StorageSlotHost.Patience,
        };
        _open.Add(await PostgresCluster.OpenAsync([connectionString], options));
        return _open[^1].Acceptors[0];
    }
}

/// <summary>The suite with slots in Orleans' ADO.NET storage, with this project's scripts.</summary>
public abstract class StorageAdoNetSuite(string invariant) : AcceptorSuite, IDisposable
{
    private readonly List<IHost> _hosts = [];

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        GC.SuppressFinalize(this);
    }

    protected abstract Task<string> NewDatabaseAsync();

    protected override async Task<StoreUnderTest> NewAsync()
    {
        var connectionString = await NewDatabaseAsync();
        var options = StorageSlotHost.Options(StorageSlotHost.Name);
        var made = await StorageSlotHost.InitializeAsync(Host(connectionString), options);
        return new StoreUnderTest(
            await StorageSlotHost.OpenAcceptorAsync(Host(connectionString), options),
            await StorageSlotHost.OpenAcceptorAsync(Host(connectionString), options),
            made);
    }

    // Each acceptor has its own provider, as each silo does.
    private IServiceProvider Host(string connectionString)
    {
        _hosts.Add(StorageSlotHost.Build(silo => silo.AddCasPaxosAdoNetSlot(StorageSlotHost.Name, options =>
        {
            options.Invariant = invariant;
            options.ConnectionString = connectionString;
        })));
        return _hosts[^1].Services;
    }
}

/// <summary>The suite with this storage on PostgreSQL.</summary>
[Collection(StorageServer.Collection)]
[Trait("Category", "Slow")]
public sealed class StorageAdoNetSuiteTests(StorageServer shared) : StorageAdoNetSuite("Npgsql")
{
    protected override Task<string> NewDatabaseAsync()
    {
        StorageServer.Need();
        Npgsql.NpgsqlConnection.ClearAllPools(); // Orleans' provider leaves those of earlier tests open.
        return shared.NewStorageDatabaseAsync();
    }
}

/// <summary>The suite with slots in Orleans' memory storage, which has another kind of ETag.</summary>
[Trait("Category", "Slow")]
public sealed class StorageMemorySuiteTests(StorageMemorySilo silo) : AcceptorSuite, IClassFixture<StorageMemorySilo>
{
    protected override async Task<StoreUnderTest> NewAsync()
    {
        var options = StorageSlotHost.Options(StorageSlotHost.Name);
        var services = StorageSlotHost.Services((StorageSlotHost.Name, silo.Storage));
        var made = await StorageSlotHost.InitializeAsync(services, options);
        return new StoreUnderTest(
            await StorageSlotHost.OpenAcceptorAsync(services, options),
            await StorageSlotHost.OpenAcceptorAsync(services, options),
            made);
    }
}

/// <summary>A silo with memory storage.</summary>
public sealed class StorageMemorySilo : IAsyncLifetime
{
    private TestSilo _silo = null!;

    public IGrainStorage Storage =>
        new WithoutLifecycle(_silo.GetRequiredKeyedService<IGrainStorage>(StorageSlotHost.Name));

    public async ValueTask InitializeAsync() => _silo = await TestSilo.StartAsync(
        new() { Store = new TestStore.Given(), Configure = silo => silo.AddMemoryGrainStorage(StorageSlotHost.Name) });

    public ValueTask DisposeAsync() => _silo.DisposeAsync();

    /// <summary>Hides the lifecycle of the storage, because its silo has already started it.</summary>
    private sealed class WithoutLifecycle(IGrainStorage storage) : IGrainStorage
    {
        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            storage.ReadStateAsync(stateName, grainId, grainState);

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            storage.WriteStateAsync(stateName, grainId, grainState);

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            storage.ClearStateAsync(stateName, grainId, grainState);
    }
}
