using System.Globalization;
using System.Net;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Silos in separate processes. The first ones are nodes, and there are no other servers.</summary>
internal sealed class NodeCluster : IAsyncDisposable
{
    /// <summary>In a network, all silos begin with this port.</summary>
    public const int SiloPort = 11111;

    private const string ClientSecret = "a secret of clients that are only tests";

    private readonly SiloNetwork? _network;
    private readonly Dictionary<string, string> _settings;
    private readonly LoggedProcess[] _silos;
    private readonly int[] _gateways;
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-nodes-");

    /// <summary>Makes the settings of a cluster, and starts nothing.</summary>
    /// <param name="silos">How many silos.</param>
    /// <param name="nodes">How many of them have a slot.</param>
    /// <param name="more">Returns more settings for all silos, from the addresses of the nodes.</param>
    /// <param name="network">Gives each silo an address of its own; null for the loopback address.</param>
    public NodeCluster(
        int silos = 3,
        int nodes = 3,
        Func<IReadOnlyList<Uri>, Dictionary<string, string>>? more = null,
        SiloNetwork? network = null)
    {
        _network = network;
        _gateways = [.. Enumerable.Range(0, silos).Select(_ => FreePorts.Next())];
        Nodes = [.. Enumerable.Range(0, nodes).Select(node => new Uri($"http://{AddressOf(node)}:{FreePorts.Next()}"))];
        _settings = more?.Invoke(Nodes) ?? [];
        _silos = [.. Enumerable.Range(0, silos).Select(number => MakeSilo(number, network is null ? null : SiloPort))];
    }

    /// <summary>The addresses of the nodes.</summary>
    public IReadOnlyList<Uri> Nodes { get; }

    /// <summary>The silos. The first ones are the nodes, in the same order.</summary>
    public IReadOnlyList<LoggedProcess> Silos => _silos;

    /// <summary>Starts all silos, initialises the cluster, and waits until all are ready.</summary>
    public static async Task<NodeCluster> StartAsync(int silos = 3, int nodes = 3, SiloNetwork? network = null)
    {
        var cluster = new NodeCluster(silos, nodes, network: network);
        try
        {
            cluster.Start([.. Enumerable.Range(0, silos)]);
            await cluster.InitializeAsync();
            await cluster.WaitUntilReadyAsync([.. Enumerable.Range(0, silos)]);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The directory of a node's store.</summary>
    public string DataOf(int node) => Path.Combine(_folder.FullName, $"node-{node}");

    /// <summary>Initialises the cluster as soon as all nodes run.</summary>
    public async Task InitializeAsync()
    {
        var options = new PeerOptions
        {
            Security = new NodeSecurity { Secrets = () => [TestNodes.ClusterSecret] },
            AllowSharedServer = true,
        };
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                await GrpcCluster.InitializeAsync(Nodes, options);
                return true;
            }
            catch (GrpcClusterException failure) when (failure.Message.Contains("does not answer"))
            {
                return false; // A node is still starting.
            }
        });
    }

    /// <summary>Starts silos, each with a new log.</summary>
    public void Start(params int[] silos)
    {
        foreach (var silo in silos)
        {
            File.Delete(Silos[silo].Log);
            Silos[silo].Start();
        }
    }

    /// <summary>Starts silos again at other ports. Their nodes keep their addresses and stores.</summary>
    public async Task MoveAsync(params int[] silos)
    {
        foreach (var silo in silos)
        {
            await _silos[silo].DisposeAsync();
            _silos[silo] = MakeSilo(silo, port: null);
        }

        Start(silos);
    }

    /// <summary>Waits until the silos have joined the cluster after their last start.</summary>
    public async Task WaitUntilReadyAsync(params int[] silos)
    {
        foreach (var silo in silos.Select(silo => Silos[silo]))
        {
            await Eventually.HoldsAsync(() => silo.Id is null
                ? throw new InvalidOperationException($"The silo has ended: {silo.ReadLog()}")
                : Task.FromResult(silo.ReadLog().Contains(SiloProgram.Ready, StringComparison.Ordinal)));
        }
    }

    /// <summary>Connects a client that gets the gateways from some of the nodes.</summary>
    public Task<IHost> ConnectAsync(params int[] nodes) => ConnectAsync(client => client.UseCasPaxosCluster(options =>
    {
        foreach (var node in nodes)
        {
            options.Nodes.Add(Nodes[node].OriginalString);
        }

        options.ClientSecrets.Add(ClientSecret);
    }));

    /// <summary>Connects one client to each of these silos. Each client knows only its own silo.</summary>
    public Task<IHost[]> ConnectToEachAsync(params int[] silos) => Task.WhenAll(silos.Select(silo => ConnectAsync(
        client => client.UseStaticClustering(new IPEndPoint(AddressOf(silo), _gateways[silo])).AddCasPaxos())));

    private static async Task<IHost> ConnectAsync(Action<IClientBuilder> find)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleansClient(client =>
        {
            find(client);
            client.Configure<ClusterOptions>(
                cluster => cluster.ServiceId = cluster.ClusterId = SiloProgram.ClusterId);

            // The time until the client uses a gateway again that was down.
            client.Configure<GatewayOptions>(options => options.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1));
        });
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Kills all silos, and deletes their files.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var silo in Silos)
        {
            await silo.DisposeAsync();
        }

        _folder.Delete(recursive: true);
    }

    private IPAddress AddressOf(int silo) => _network?.AddressOf(silo) ?? IPAddress.Loopback;

    private LoggedProcess MakeSilo(int number, int? port)
    {
        const string section = "CasPaxos__Cluster__";
        var settings = new Dictionary<string, string>(_settings)
        {
            ["Name"] = $"silo-{number}",
            ["SiloAddress"] = $"{AddressOf(number)}",
            ["SiloPort"] = (port ?? FreePorts.Next()).ToString(CultureInfo.InvariantCulture),
            ["GatewayPort"] = _gateways[number].ToString(CultureInfo.InvariantCulture),
            ["CasPaxos__AllowOpenSiloPort"] = $"{_network is not null}",
            [$"{section}ClusterSecrets__0"] = TestNodes.ClusterSecret,
            [$"{section}ClientSecrets__0"] = ClientSecret,
            [$"{section}AllowAnyFileSystem"] = "true",
            [$"{section}AllowSharedServer"] = "true",
        };
        for (var node = 0; node < Nodes.Count; node++)
        {
            settings[$"{section}Nodes__{node}"] = Nodes[node].OriginalString;
        }

        if (number < Nodes.Count)
        {
            settings[$"{section}Node"] = Nodes[number].OriginalString;
            settings[$"{section}DataDirectory"] = DataOf(number);
        }

        return new LoggedProcess(
            Path.Combine(_folder.FullName, $"silo-{number}.log"),
            [
                .. _network?.LauncherOf(number) ?? [], "dotnet", "exec", typeof(SiloProgram).Assembly.Location,
                SiloProgram.Command,
            ],
            settings);
    }
}
