using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests.Zones;

/// <summary>
/// Silos in this process, with default settings. Others reach each of their ports through a proxy, which can delay or
/// refuse.
/// </summary>
internal sealed class ZonedCluster
{
    private const string ClientSecret = "a secret of clients that are only tests";

    private readonly TestScope _scope;
    private readonly int _members;
    private readonly Machine[] _machines;
    private readonly Dictionary<int, IHost> _running = [];

    /// <param name="scope">Ends the silos and the clients.</param>
    /// <param name="zones">A letter for each silo.</param>
    /// <param name="members">How many of the first silos have replicas. The others are spares.</param>
    /// <param name="trip">The round trip between any two silos.</param>
    public ZonedCluster(TestScope scope, string zones, int members, TimeSpan trip = default)
    {
        (_scope, _members) = (scope, members);
        _machines = [.. zones.Select(zone => new Machine($"{zone}", Open(trip), Open(trip), Open(default)))];
        scope.AddSilo(this, _ => Task.WhenAll(_running.Keys.ToList().Select(StopAsync)));

        Port Open(TimeSpan delay)
        {
            var inner = scope.NextPort();
            return new(inner, scope.AddServer(new TcpProxy(inner, port: scope.NextPort()) { Delay = delay / 2 }));
        }
    }

    /// <summary>Adds to the silos that start from now on.</summary>
    public Action<ISiloBuilder>? Configure { get; set; }

    /// <summary>The application's default placement, which must be registered before the cluster.</summary>
    public PlacementStrategy? Placement { get; init; }

    public RecordingLogger Log { get; } = new();

    public IServiceProvider this[int silo] => _running[silo].Services;

    public IGrainFactory GrainsOf(int silo) => this[silo].GetRequiredService<IGrainFactory>();

    public TcpProxy GatewayOf(int silo) => _machines[silo].Gateway.Proxy;

    public string AddressOf(int silo) => $"http://127.0.0.1:{_machines[silo].Node.Proxy.Port}";

    /// <summary>Starts the members, and initialises the cluster.</summary>
    public async Task InitializeAsync()
    {
        var hosts = Enumerable.Range(0, _members).Select(Build).ToList();
        var others = Task.WhenAll(hosts.Skip(1).Select(static host => host.StartAsync()));
        _machines[0].Node.Proxy.StopListening(); // The init would take the proxy for a running node.
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                return await hosts[0].Services.InitializeCasPaxosAsync() is not null;
            }
            catch (SlotStoreException failure) when (failure.MayPass)
            {
                return false; // Another node does not listen yet.
            }
        });
        _machines[0].Node.Proxy.ListenAgain();
        await Task.WhenAll(hosts[0].StartAsync(), others);
    }

    public Task StartAsync(int silo) => Build(silo).StartAsync();

    /// <summary>Starts a silo that must refuse its settings, and returns the reason.</summary>
    public async Task<string> RefuseAsync(int silo)
    {
        var host = Build(silo);
        _running.Remove(silo);
        await using var disposal = (IAsyncDisposable)host;
        return (await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync())).Message;
    }

    public async Task StopAsync(int silo)
    {
        _running.Remove(silo, out var host);
        await host!.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    public async Task<IHost> ConnectAsync(
        string? zone, RecordingLogger? log = null, Action<IClientBuilder>? more = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log ?? new());
        builder.UseOrleansClient(client => client
            .Configure<GatewayOptions>(static list => list.GatewayListRefreshPeriod = TimeSpan.FromSeconds(0.5))
            .UseCasPaxosCluster(options =>
            {
                options.Nodes.Add(AddressOf(0));
                options.ClientSecrets.Add(ClientSecret);
                (options.Zone, options.StartTimeout) = (zone, TimeSpan.FromMinutes(3));
            }));
        builder.UseOrleansClient(client => more?.Invoke(client));
        var host = _scope.AddClient(builder.Build(), static host => host.StopAsync());
        await host.StartAsync();
        return host;
    }

    private IHost Build(int number)
    {
        var (builder, machine) = (Host.CreateEmptyApplicationBuilder(null), _machines[number]);
        builder.Logging.AddProvider(Log).SetMinimumLevel(LogLevel.Warning);
        builder.UseOrleans(silo =>
        {
            if (Placement is not null)
            {
                silo.Services.AddSingleton(Placement);
            }

            silo.Configure<SiloOptions>(names => names.SiloName = $"silo-{number}");
            silo.Configure<EndpointOptions>(ports =>
            {
                ports.AdvertisedIPAddress = IPAddress.Loopback;
                (ports.SiloPort, ports.GatewayPort) = (machine.Silo.Proxy.Port, machine.Gateway.Proxy.Port);
                ports.SiloListeningEndpoint = new(IPAddress.Loopback, machine.Silo.Inner);
                ports.GatewayListeningEndpoint = new(IPAddress.Loopback, machine.Gateway.Inner);
            });
            silo.UseCasPaxosCluster(options =>
            {
                Enumerable.Range(0, _members).Select(AddressOf).ToList().ForEach(options.Nodes.Add);
                (options.Node, options.Listen) = (AddressOf(number), $"127.0.0.1:{machine.Node.Inner}");
                (options.Zone, options.DataDirectory) = (machine.Zone, _scope.PathOf($"data{number}"));
                options.ClusterSecrets.Add(InProcessCluster.Secret);
                options.ClientSecrets.Add(ClientSecret);
                options.PlaceGrainsInCallerZone = options.CanBeSpare = true;
                options.AllowSharedServer = options.AllowAnyFileSystem = true;
            });
            Configure?.Invoke(silo);
        });
        return _running[number] = builder.Build();
    }

    private sealed record Port(int Inner, TcpProxy Proxy);

    private sealed record Machine(string Zone, Port Node, Port Silo, Port Gateway);
}
