using CasPaxos.Registers;
using CasPaxos.Silo;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Testing;

/// <summary>Node processes that may all be spares, and the command line of their operator.</summary>
public sealed class GrowingNodes : IAsyncDisposable
{
    private readonly SiloProcessCluster _cluster;
    private readonly IReadOnlyDictionary<string, string> _settings;
    private readonly List<NodeReplica> _nodes;
    private readonly List<SiloProcess> _silos = [];

    /// <param name="nodes">The most nodes that will be started. The first three are in the setting Nodes.</param>
    /// <param name="settings">Further settings of all silos.</param>
    /// <param name="network">Has a namespace for each node; null for the loopback address.</param>
    public GrowingNodes(int nodes, IReadOnlyDictionary<string, string>? settings = null, SiloNetwork? network = null)
    {
        _cluster = new(new() { Network = network });
        _settings = settings ?? new Dictionary<string, string>();
        _nodes = [.. Enumerable.Range(0, nodes).Select(_ => _cluster.AddNode())];
        _cluster.Members.AddRange(_nodes.Take(3));
        Addresses = _nodes.ConvertAll(static node => node.Address);
    }

    /// <summary>Returns the zone of a node; null for none.</summary>
    public Func<int, string?> ZoneOf { get; init; } = static _ => null;

    /// <summary>The path of the silos' program; null for <c>caspaxos-silo</c>.</summary>
    public string? Program { get; init; }

    public IReadOnlyList<string> Addresses { get; }

    public IReadOnlyList<SiloProcess> Silos => _silos;

    public string DataOf(int node) => _cluster.DataDirectoryOf(node);

    /// <summary>Starts further nodes until there are so many, and waits until they listen.</summary>
    public Task StartAsync(int count) => Task.WhenAll(_nodes.Take(_silos.Count..count).Select(node =>
    {
        var silo = node.Silo;
        _cluster.Introduce(silo, _cluster.Members);
        silo.Set(_settings);
        silo.Set($"{SiloSettings.ClusterSection}:CanBeSpare", "true");
        silo.Set($"{SiloSettings.ClusterSection}:Zone", ZoneOf(silo.Number) ?? "");
        silo.Program = Program ?? silo.Program;
        _silos.Add(silo);
        return node.StartAsync();
    }));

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
        var client = _cluster.Scope.AddClient(
            SiloClients.Build(SiloProcessCluster.ClusterId, [_silos[silo].Gateway], static _ => { }));
        await client.StartAsync();
        return client.Services.GetRequiredService<IRegisterClient>();
    }

    /// <summary>Runs <c>caspaxos</c>, and returns all that it has printed.</summary>
    /// <exception cref="InvalidOperationException">It has ended with another exit code.</exception>
    public Task<string> RunAsync(string arguments, int exitCode = 0) => _cluster.RunCommandAsync(arguments, exitCode);

    /// <summary>Starts <c>caspaxos</c>. The first three nodes come before any others that the arguments name.</summary>
    public SiloProcess StartCommand(string arguments) => _cluster.StartCommand(arguments);

    /// <summary>Leaves a hand-over under way that takes minutes.</summary>
    /// <exception cref="InvalidOperationException">The command has ended before it copied anything.</exception>
    public async Task BeginSlowlyAsync(string command)
    {
        await using var begun = StartCommand($"{command} --rate 1");
        await Eventually.HoldsAsync(() => Task.FromResult(
            begun.ReadLog().Contains("copied", StringComparison.Ordinal) || begun.Id is null));
        if (begun.Id is null)
        {
            throw new InvalidOperationException(begun.ReadLog());
        }
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
