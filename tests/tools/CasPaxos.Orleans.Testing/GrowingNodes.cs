using CasPaxos.Registers;
using CasPaxos.Silo;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Testing;

/// <summary>Node processes that may all be spares, and the command line of their operator.</summary>
public sealed class GrowingNodes : IAsyncDisposable
{
    private readonly TestScope _scope = new();
    private readonly IReadOnlyDictionary<string, string> _settings;
    private readonly SiloNetwork? _network;
    private readonly List<SiloProcess> _silos = [];

    /// <param name="nodes">The most nodes that will be started. The first three are in the setting Nodes.</param>
    /// <param name="settings">Further settings of all silos.</param>
    /// <param name="network">Has a namespace for each node; null for the loopback address.</param>
    public GrowingNodes(int nodes, IReadOnlyDictionary<string, string>? settings = null, SiloNetwork? network = null)
    {
        Addresses = [.. Enumerable.Range(0, nodes).Select(node =>
            network is null ? $"http://127.0.0.1:{_scope.NextPort()}" : $"http://{network.AddressOf(node)}:7070")];
        (_settings, _network) = (settings ?? new Dictionary<string, string>(), network);
    }

    /// <summary>Returns the zone of a node; null for none.</summary>
    public Func<int, string?> ZoneOf { get; init; } = static _ => null;

    /// <summary>The path of the silos' program; null for <c>caspaxos-silo</c>.</summary>
    public string? Program { get; init; }

    public IReadOnlyList<string> Addresses { get; }

    public IReadOnlyList<SiloProcess> Silos => _silos;

    private NodeCommands Commands => new(_scope, Addresses.Take(3));

    public string DataOf(int node) => _scope.PathOf($"node-{node}");

    /// <summary>Starts further nodes until there are so many, and waits until they listen.</summary>
    public async Task StartAsync(int count)
    {
        var first = _silos.Count;
        for (var node = first; node < count; node++)
        {
            var settings = SiloProcessCluster.CommonSettings(node, _scope).Concat(_settings)
                .Concat(TestNodes.SettingsOf([.. Addresses.Take(3).Select(one => new Uri(one))], 0, DataOf(node)))
                .ToDictionary();
            settings[$"{SiloSettings.ClusterSection}:Node"] = Addresses[node];
            settings[$"{SiloSettings.ClusterSection}:CanBeSpare"] = "true";
            settings[$"{SiloSettings.ClusterSection}:Zone"] = ZoneOf(node) ?? "";
            _network?.SettingsOf(node).ToList().ForEach(setting => settings[setting.Key] = setting.Value);
            _silos.Add(_scope.AddSilo(SiloProcess.Start(
                settings, _scope.PathOf($"silo-{node}.log"), launcher: _network?.LauncherOf(node), program: Program)));
        }

        await Task.WhenAll(
            _silos.Index().Skip(first).Select(one => one.Item.WaitUntilListeningAsync(new Uri(Addresses[one.Index]))));
    }

    /// <summary>Starts nodes, and makes a cluster of them.</summary>
    /// <param name="members">How many nodes.</param>
    /// <param name="command">The command that makes the cluster, without the nodes.</param>
    public async Task CreateAsync(int members, string command = "init")
    {
        await StartAsync(members);
        await RunAsync(
            $"{command} {string.Join(' ', Addresses.Take(members).Skip(3).Select(one => $"--direct {one}"))}");
        await Task.WhenAll(_silos.Select(static silo => silo.WaitUntilReadyAsync()));
    }

    /// <summary>Connects an Orleans client to one silo.</summary>
    public async Task<IRegisterClient> ConnectAsync(int silo = 0)
    {
        var client = _scope.AddClient(
            SiloClients.Build(SiloProcessCluster.ClusterId, [_silos[silo].Gateway], static _ => { }));
        await client.StartAsync();
        return client.Services.GetRequiredService<IRegisterClient>();
    }

    /// <summary>Runs <c>caspaxos</c>, and returns all that it has printed.</summary>
    /// <exception cref="InvalidOperationException">It has ended with another exit code.</exception>
    public Task<string> RunAsync(string arguments, int exitCode = 0) => Commands.RunAsync(arguments, exitCode);

    /// <summary>Starts <c>caspaxos</c>. The first three nodes come before any others that the arguments name.</summary>
    public SiloProcess StartCommand(string arguments) => Commands.Start(arguments);

    public ValueTask DisposeAsync() => _scope.DisposeAsync();
}
