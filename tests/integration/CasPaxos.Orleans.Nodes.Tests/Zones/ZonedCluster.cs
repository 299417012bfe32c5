using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests.Zones;

/// <summary>Nodes in zones. Others reach each of their ports through a proxy, which can delay or refuse.</summary>
internal sealed class ZonedCluster
{
    private const string ClientSecret = "a secret of clients that are only tests";

    private readonly int _members;
    private readonly Machine[] _machines;

    /// <param name="scope">Ends the silos and the clients.</param>
    /// <param name="zones">A letter for each silo.</param>
    /// <param name="members">How many of the first silos have replicas. The others are spares.</param>
    /// <param name="trip">The round trip between any two silos. With one, the silos keep their real timeouts.</param>
    public ZonedCluster(TestScope scope, string zones, int members, TimeSpan trip = default)
    {
        _members = members;
        _machines = [.. zones.Select(zone => new Machine($"{zone}", Open(trip), Open(trip), Open(default)))];
        Silos = new(
            new() { Store = new TestStore.Custom(), IsPatient = trip == default, Log = Log, ConfigureByNumber = Place },
            scope);

        Port Open(TimeSpan delay)
        {
            var inner = scope.NextPort();
            return new(inner, scope.AddServer(new TcpProxy(inner, port: scope.NextPort()) { Delay = delay / 2 }));
        }
    }

    public TestCluster Silos { get; }

    /// <summary>The application's default placement, which must be registered before the cluster.</summary>
    public PlacementStrategy? Placement { get; init; }

    public RecordingLogger Log { get; } = new();

    public TestSilo this[int silo] => Silos[silo];

    public TcpProxy GatewayOf(int silo) => _machines[silo].Gateway.Proxy;

    public string AddressOf(int silo) => $"http://127.0.0.1:{_machines[silo].Node.Proxy.Port}";

    /// <summary>Starts the members, and initialises the cluster.</summary>
    public Task InitializeAsync()
    {
        _machines[0].Node.Proxy.StopListening(); // The init would take the proxy for a running node.
        Silos.Initialize = async first =>
        {
            await first.InitializeCasPaxosAsync();
            _machines[0].Node.Proxy.ListenAgain();
        };
        return Silos.StartAsync([.. Enumerable.Range(0, _members)]);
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
        var host = Silos.Scope.AddClient(builder.Build(), static host => host.StopAsync());
        await host.StartAsync();
        return host;
    }

    private void Place(ISiloBuilder silo, int number)
    {
        var machine = _machines[number];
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
            (options.Zone, options.DataDirectory) = (machine.Zone, Silos.DataOf(number));
            options.ClusterSecrets.Add(TestNodes.ClusterSecret);
            options.ClientSecrets.Add(ClientSecret);
            options.PlaceGrainsInCallerZone = options.CanBeSpare = true;
            options.AllowSharedServer = options.AllowAnyFileSystem = true;
        });
    }

    private sealed record Port(int Inner, TcpProxy Proxy);

    private sealed record Machine(string Zone, Port Node, Port Silo, Port Gateway);
}
