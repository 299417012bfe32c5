using CasPaxos.Orleans.Hosting;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Storage;

namespace CasPaxos.Orleans.Tests;

/// <summary>Slots in grain storages without a silo. Does the same with them as a starting silo.</summary>
internal static class StorageSlotHost
{
    /// <summary>The name of the only storage of most tests.</summary>
    public const string Name = "slot";

    private const string Service = "tests";

    /// <summary>Long, because the machine may be busy.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    /// <summary>Builds the host of a silo, without starting it.</summary>
    public static IHost Build(Action<ISiloBuilder> configure, string serviceId = Service) =>
        new HostBuilder().UseOrleans(silo => configure(silo.UseLocalhostClustering(serviceId: serviceId))).Build();

    /// <summary>
    /// Starts silos and a client. Before that, initialises the slots as an operator does: once, with a host that has
    /// the settings of a silo and is not started.
    /// </summary>
    /// <param name="silos">How many silos to start.</param>
    /// <param name="configure">Configures the silo with this number.</param>
    /// <param name="isPatient">False for the timeouts of the product.</param>
    public static async Task<TestCluster> DeployAsync(
        int silos, Action<ISiloBuilder, int> configure, bool isPatient = true)
    {
        using (var host = Build(silo => configure(silo, 0)))
        {
            await host.Services.InitializeCasPaxosAsync();
        }

        return await StartAsync(silos, configure, isPatient);
    }

    /// <summary>The same without the init.</summary>
    public static Task<TestCluster> StartAsync(int silos, Action<ISiloBuilder, int> configure, bool isPatient = true) =>
        TestCluster.StartAsync(new()
        {
            Store = new TestStore.Given(),
            Silos = silos,
            ServiceId = Service,
            IsPatient = isPatient,
            ConfigureByNumber = configure,
            ConfigureClient = static client => client.AddCasPaxos(),
        });

    /// <summary>Makes services with storages that need no silo.</summary>
    public static ServiceProvider Services(params (string Name, IGrainStorage Storage)[] storages)
    {
        var services = new ServiceCollection();
        services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
        services.AddSingleton(typeof(ILogger<>), typeof(NullLogger<>));
        foreach (var (name, storage) in storages)
        {
            services.AddKeyedSingleton(name, storage);
        }

        return services.BuildServiceProvider();
    }

    /// <summary>
    /// Makes the options of a cluster with one slot in each storage. Each slot has a new incarnation.
    /// </summary>
    public static CasPaxosOptions Options(params string[] storages)
    {
        var options = new CasPaxosOptions { AcceptorTimeout = Patience };
        foreach (var name in storages)
        {
            options.Slots.Add(new CasPaxosSlotOptions { GrainStorage = name, Incarnation = Guid.NewGuid() });
        }

        return options;
    }

    public static Task<Configuration> InitializeAsync(
        IServiceProvider services, CasPaxosOptions options, bool resume = false) =>
        CasPaxosStorageInit.RunAsync(
            services, options, new CasPaxosStorageInitOptions { Resume = resume }, CancellationToken.None);

    public static async Task<OpenedCluster> OpenAsync(IServiceProvider services, CasPaxosOptions options)
    {
        var host = options.ToHostOptions(services);
        try
        {
            return await host.OpenAsync(services, CancellationToken.None);
        }
        catch (ClusterException refused)
        {
            throw host.Refuse(refused);
        }
    }

    /// <summary>Opens the acceptor of the first slot, without any memory of earlier requests.</summary>
    public static async Task<IAcceptor> OpenAcceptorAsync(IServiceProvider services, CasPaxosOptions options) =>
        (await OpenAsync(services, options)).Slots[0].Acceptor;
}
