using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>Silos in this process, one for each slot, with real PostgreSQL servers.</summary>
public class ServiceCluster : IAsyncLifetime
{
    private readonly TestScope _scope = new();

    /// <summary>The silos and their client.</summary>
    public TestCluster Cluster { get; private set; } = null!;

    /// <summary>The databases.</summary>
    internal PostgresTestCluster Postgres { get; private set; } = null!;

    /// <summary>The registers, through an Orleans client.</summary>
    public IRegisterClient Registers => Cluster.Client.GetRegisterClient();

    /// <summary>The services of one silo, always the same one.</summary>
    public IServiceProvider OneSilo => Cluster.Silo;

    /// <summary>The services of all silos that run.</summary>
    public IEnumerable<IServiceProvider> AllSilos => Cluster.Silos;

    /// <summary>How many silos. Each one belongs to the slot with its number.</summary>
    public int Silos { get; init; } = 3;

    /// <inheritdoc cref="ClusterSpec.IsPatient"/>
    public bool IsPatient { get; init; } = true;

    /// <summary>Additional settings of every database.</summary>
    public Dictionary<string, string> Settings { get; } = [];

    /// <summary>Changes the options of every silo.</summary>
    public Action<CasPaxosOptions>? Configure { get; set; }

    /// <summary>Changes everything else of every silo.</summary>
    public Action<ISiloBuilder>? ConfigureSilo { get; set; }

    /// <inheritdoc/>
    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is not null)
        {
            return;
        }

        Postgres = _scope.AddServer(
            await PostgresTestCluster.StartAsync(server: new() { InMemory = true, Settings = Settings }));
        Cluster = await _scope.StartClusterAsync(new()
        {
            Store = new TestStore.Postgres(Postgres),
            Silos = Silos,
            IsPatient = IsPatient,
            ConfigureByNumber = (silo, number) => silo.AddCasPaxos(options =>
            {
                options.Slot = number < 3 ? number : null;
                Configure?.Invoke(options);
            }).Services.AddHealthChecks().AddCasPaxos(),
            Configure = silo => ConfigureSilo?.Invoke(silo),
            ConfigureClient = static client => client.AddCasPaxos().Services.AddHealthChecks().AddCasPaxos(),
        });
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _scope.DisposeAsync();
        GC.SuppressFinalize(this);
    }
}
