using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace CasPaxos.Shop;

/// <summary>One silo of the shop, with its replicas on three database servers. The benchmark uses it too.</summary>
internal sealed class DatabaseShop : IAsyncDisposable
{
    private readonly TestScope _scope = new();
    private string[] _databases = [];
    private OpenedCluster _cluster = null!;
    private IHost? _silo;

    public RecordingLogger Log { get; } = new();

    public DatabaseAdmin[] Servers { get; private set; } = [];

    /// <summary>The registers as a command sees them.</summary>
    public RegisterClient Registers { get; private set; } = null!;

    public IEnumerable<IAcceptor> Acceptors => _cluster.Slots.Select(static slot => slot.Acceptor);

    public IGrainView<ShopDb> View => _silo!.Services.GetRequiredService<IGrainView<ShopDb>>();

    public async Task CreateAsync(DatabaseProduct product)
    {
        Servers = await Task.WhenAll(
            Enumerable.Range(0, 3).Select(async _ => _scope.AddServer(await DatabaseAdmin.StartAsync(product))));
        await Task.WhenAll(Servers.Select(static server => server.QueryAsync("CREATE DATABASE shop")));
        _databases = [.. Servers.Select(static server => server.ConnectionString("shop"))];
        ISlotStore[] stores = [.. _databases.Select((one, i) => DatabaseStores.Of(one, i, PatientOptions.Acceptors))];
        await ClusterSlots.InitializeAsync(stores, new(null, null, false, false), default);
        _cluster = _scope.AddClient(await ClusterSlots.OpenAsync(stores, DatabaseStores.Find, false, default));
        Registers = new(
            _cluster.Configuration, [.. _cluster.Slots.Select(one => one.Acceptor)], null, PatientOptions.Client);
    }

    /// <summary>Starts the silo, or replaces it.</summary>
    public async Task DeployAsync(bool hasView)
    {
        await StopAsync();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(Log);
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(FreePorts.Next(), FreePorts.Next());
            silo.AddCasPaxos(options => Array.ForEach(
                _databases, one => options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = one })));
            silo.AddCasPaxosGrainStorageAsDefault();
            ShopCluster.AddProviders(silo);
            if (hasView)
            {
                ShopCluster.WithQueries(database: null)(silo);
            }
        });
        _silo = builder.Build();
        await _silo.StartAsync();
    }

    public Task SetLogAsync(bool isWanted) => Eventually.ReachedAsync(
        () => new ClusterLogs(Registers, TimeSpan.FromMinutes(1)).SetAsync(isWanted, _cluster.Members.FindNew, default),
        logs => logs.TrueForAll(log => log.State == (isWanted ? ChangeLogState.On : ChangeLogState.Off)));

    public Task WriteAsync(string key, GrainState<Order> state) => _silo!.Services.GetRequiredService<IGrainStorage>()
        .WriteStateAsync("order", GrainId.Create("order", key), state);

    public IOrderGrain Order(string key) =>
        _silo!.Services.GetRequiredService<IGrainFactory>().GetGrain<IOrderGrain>(key);

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await _scope.DisposeAsync();
        Log.Dispose();
    }

    private async Task StopAsync()
    {
        await (_silo?.StopAsync() ?? Task.CompletedTask);
        _silo?.Dispose();
    }
}
