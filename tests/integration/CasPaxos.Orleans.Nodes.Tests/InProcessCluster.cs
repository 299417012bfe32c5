using System.Net;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Silos in this process that store their own state, and can be stopped and started again.</summary>
/// <param name="nodes">How many of the first silos are nodes.</param>
/// <param name="spares">How many of the next silos are spares.</param>
internal sealed class InProcessCluster(int nodes, int spares = 0) : IAsyncDisposable
{
    public const string Secret = "a secret of nodes that are only tests";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-in-process-");
    private readonly string[] _nodes =
        [.. Enumerable.Range(0, nodes + spares).Select(_ => $"http://127.0.0.1:{FreePorts.Next()}")];

    private readonly Dictionary<int, IHost> _silos = [];
    private bool _isInitialized;

    /// <summary>Adds to the silos that start from now on.</summary>
    public Action<ISiloBuilder>? Configure { get; set; }

    /// <summary>Replaces the usual init, which makes one team.</summary>
    public Func<Task<Configuration>>? InitializeAsync { get; set; }

    /// <summary>The services of a running silo.</summary>
    public IServiceProvider this[int silo] => _silos[silo].Services;

    public string AddressOf(int node) => _nodes[node];

    public string DataOf(int node) => Path.Combine(_folder.FullName, $"{node}");

    /// <summary>Returns the grains, as a silo calls them.</summary>
    public IGrainFactory GrainsOf(int silo) => this[silo].GetRequiredService<IGrainFactory>();

    /// <summary>Raises the time limits of a silo, so that a test also passes on a busy machine.</summary>
    public static ISiloBuilder BePatient(ISiloBuilder silo) => silo.ConfigureServices(services => services
        .Configure<HostOptions>(host => host.ShutdownTimeout = 3 * Patience)
        .Configure<SiloMessagingOptions>(messages => messages.ResponseTimeout = 3 * Patience)
        .Configure<CasPaxosOptions>(options => options.Timeout = options.AcceptorTimeout = Patience)
        .ConfigureAll<CasPaxosGrainStorageOptions>(options => options.Timeout = Patience)
        .ConfigureAll<CasPaxosGrainDirectoryOptions>(options => options.Timeout = Patience)
        .ConfigureAll<CasPaxosReminderOptions>(options => options.Timeout = Patience));

    /// <summary>Starts silos. The first call must include all nodes, because it initialises the cluster.</summary>
    public async Task StartAsync(params int[] silos)
    {
        var hosts = silos.Select(silo => _silos[silo] = Build(silo)).ToList();
        var late = InitializeAsync is null ? 1 : 0; // The usual init needs a silo that has not started.
        var others = Task.WhenAll(hosts.Skip(late).Select(host => host.StartAsync()));
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                _ = _isInitialized ? null
                    : await (InitializeAsync?.Invoke() ?? hosts[0].Services.InitializeCasPaxosAsync());
                return _isInitialized = true;
            }
            catch (SlotStoreException failure) when (failure.MayPass)
            {
                return false; // Another node does not listen yet.
            }
        });
        await Task.WhenAll(hosts.Take(late).Select(host => host.StartAsync()).Append(others));
    }

    /// <summary>Starts a silo that must refuse its settings, and returns the reason.</summary>
    public async Task<string> RefuseAsync(int silo)
    {
        var host = Build(silo);
        await using var disposal = (IAsyncDisposable)host;
        return (await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync())).Message;
    }

    /// <summary>Stops silos at the same time, as SIGTERM does.</summary>
    public Task StopAsync(params int[] silos) => Task.WhenAll(silos.Select(silo =>
    {
        _silos.Remove(silo, out var host);
        return Task.Run(async () =>
        {
            await host!.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        });
    }));

    /// <summary>Stops all silos, and deletes their files.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopAsync([.. _silos.Keys]);
        _folder.Delete(recursive: true);
    }

    private IHost Build(int number)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo =>
        {
            BePatient(silo);
            silo.ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next());
            silo.Configure<ClusterOptions>(cluster => cluster.ServiceId = cluster.ClusterId = "in-process");
            silo.UseCasPaxosCluster(options =>
            {
                // A spare needs to know only one member.
                Array.ForEach(_nodes[..(number >= nodes && spares > 0 ? 1 : nodes)], options.Nodes.Add);
                options.Node = _nodes.ElementAtOrDefault(number);
                options.DataDirectory = number < _nodes.Length ? DataOf(number) : null;
                options.CanBeSpare = spares > 0 && number < _nodes.Length;
                options.ClusterSecrets.Add(Secret);
                options.AllowSharedServer = options.AllowAnyFileSystem = true;
            });
            Configure?.Invoke(silo);
        });
        return builder.Build();
    }
}
