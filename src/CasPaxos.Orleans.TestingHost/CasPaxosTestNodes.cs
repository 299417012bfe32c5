using System.Security.Cryptography;
using CasPaxos.Orleans;
using CasPaxos.Registers.Maintenance;

namespace Orleans.TestingHost;

/// <summary>
/// The nodes of a test cluster: real stores in a temporary folder, served on loopback ports. They are separate from the
/// silos, so a test may stop, kill and add silos in any order without losing the quorum or the state.
/// </summary>
/// <remarks>Dispose of the test cluster first. Its silos need a majority of the nodes to stop.</remarks>
public sealed class CasPaxosTestNodes : IAsyncDisposable
{
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-test-nodes-");
    private readonly SemaphoreSlim _turn = new(1); // Needs no disposal, because nobody asks for its handle.
    private readonly Uri[] _addresses;
    private readonly BareNode[] _nodes;
    private bool _isDisposed;

    private CasPaxosTestNodes(int count, int firstPort)
    {
        _addresses = [.. Enumerable.Range(firstPort, count).Select(port => new Uri($"http://127.0.0.1:{port}"))];
        _nodes =
        [
            .. Enumerable.Range(0, count)
                .Select(slot => new BareNode(_addresses, slot, Path.Combine(_folder.FullName, $"{slot}"), _secret)),
        ];
    }

    /// <summary>The number of nodes. They are numbered from 0.</summary>
    public int Count => _nodes.Length;

    /// <summary>Names these nodes in the configuration of a <see cref="TestCluster"/>.</summary>
    internal string Id { get; } = Guid.NewGuid().ToString();

    /// <summary>Stops a node, and keeps its store. The cluster works while a majority of the nodes runs.</summary>
    /// <param name="node">The number of the node. If it is stopped already, nothing happens.</param>
    public Task StopNodeAsync(int node) => InTurnAsync(Find(node).StopAsync);

    /// <summary>Starts a stopped node again, with its store.</summary>
    /// <param name="node">The number of the node. If it runs already, nothing happens.</param>
    public Task StartNodeAsync(int node)
    {
        var found = Find(node);
        return InTurnAsync(() => found.StartAsync(CancellationToken.None));
    }

    /// <summary>
    /// Stops the client, the silos and the nodes, and starts the nodes and the initial silos again. Only what was
    /// stored remains. Get new grain references from the new client afterwards.
    /// </summary>
    /// <param name="cluster">The cluster that uses these nodes.</param>
    public Task RestartClusterAsync(InProcessTestCluster cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        return RestartAsync(cluster.StopAllSilosAsync, cluster.DeployAsync);
    }

    /// <inheritdoc cref="RestartClusterAsync(InProcessTestCluster)"/>
    public Task RestartClusterAsync(TestCluster cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        return RestartAsync(cluster.StopAllSilosAsync, cluster.DeployAsync);
    }

    /// <summary>Stops the nodes, and deletes their stores.</summary>
    public async ValueTask DisposeAsync()
    {
        await _turn.WaitAsync();
        try
        {
            if (!_isDisposed)
            {
                _isDisposed = true;
                TestNodesConfigurator.Remove(this);
                await StopAllAsync();
                BusyFiles.DeleteFolder(_folder.FullName);
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Initialises new nodes, and starts them.</summary>
    internal static async Task<CasPaxosTestNodes> StartAsync(int nodes, ITestClusterPortAllocator ports)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, CasPaxos.Configuration.SlotsMax);

        // The allocator keeps other test clusters from taking the port of a stopped node.
        var started = new CasPaxosTestNodes(nodes, ports.AllocateConsecutivePortPairs(nodes).Item1);
        try
        {
            await BareNode.InitializeAsync(started._nodes, CancellationToken.None);
            await started.StartAllAsync();
            return started;
        }
        catch
        {
            await started.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Makes a silo store everything on these nodes. They replace the replicas in the application's own settings, whose
    /// other parts, such as the grain directory, apply as in production.
    /// </summary>
    internal void Configure(ISiloBuilder silo) => silo.UseCasPaxosCluster(cluster => cluster
        .Configure(static options => options.PauseLimit = TimeSpan.FromDays(1)) // A test may stand at a breakpoint.
        .PostConfigure(ReplaceReplicas));

    private void ReplaceReplicas(CasPaxosClusterOptions options)
    {
        options.Databases.Clear();
        options.Nodes.Clear();
        Array.ForEach(_addresses, address => options.Nodes.Add(address.OriginalString));
        options.ClusterSecrets.Clear();
        options.ClusterSecrets.Add(_secret);
        options.Node = options.DataDirectory = options.Listen = null;
        options.Tls = null;
        options.CanBeSpare = false;
        options.AllowSharedServer = true;
    }

    private async Task RestartAsync(Func<Task> stopSilos, Func<Task> deploy)
    {
        await InTurnAsync(StartAllAsync); // The silos need a quorum to stop.
        await stopSilos();
        await InTurnAsync(StopAllAsync);
        await InTurnAsync(StartAllAsync);
        await deploy();
    }

    private Task StartAllAsync() => Task.WhenAll(_nodes.Select(node => node.StartAsync(CancellationToken.None)));

    private Task StopAllAsync() => Task.WhenAll(_nodes.Select(node => node.StopAsync()));

    private BareNode Find(int node)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(node);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(node, Count);
        return _nodes[node];
    }

    private async Task InTurnAsync(Func<Task> step)
    {
        await _turn.WaitAsync();
        try
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            await step();
        }
        finally
        {
            _turn.Release();
        }
    }
}
