using CasPaxos.Grpc;
using CasPaxos.Grpc.Serving;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Slots;
using CasPaxos.Partitions;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using CasPaxos.Sqlite.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Gives this silo access to the slots of the nodes. If the silo is a node itself, it also serves its own slot to the
/// others. It starts to do so before it joins the Orleans cluster, and stops after it has left.
/// </summary>
internal sealed partial class SiloNode
    : INodeSlots, ILifecycleParticipant<ISiloLifecycle>, IDisposable, IAsyncDisposable
{
    /// <summary>Enough for any value in one piece, also if ValueBytesMax was higher when it was written.</summary>
    private const int FrameBytesMax = 128 * 1024 * 1024;

    private readonly CasPaxosClusterOptions _cluster;
    private readonly IServiceProvider _services;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly Func<IReadOnlyList<string>> _clientSecrets;
    private readonly Lazy<PeerOptions> _peers;
    private readonly NodeCatchUp _catchUp;
    private readonly NodeOffer _offer;
    private readonly NodeArrival _arrival;
    private RegisterHost? _membership;
    private NodeServer? _server;
    private JobLoop? _role;
    private StoreWatch? _watch;

    public SiloNode(
        IOptionsMonitor<CasPaxosClusterOptions> options, IServiceProvider services, ILoggerFactory loggers)
    {
        _cluster = options.CurrentValue;
        EarlySettings.ThrowIfListIsInvalid(_cluster, services);
        _services = services;
        _loggers = loggers;
        _logger = loggers.CreateLogger<SiloNode>();
        _catchUp = new NodeCatchUp(_cluster.CatchUpInterval, _logger);
        _arrival = new NodeArrival(_catchUp, _logger);
        _offer = new NodeOffer(_cluster)
        {
            IsSiloActive = IsActive,
            HostEnvironment = HostEnvironment.Of(services),
        };
        _cluster.Tls?.WatchFiles(loggers);

        // Each session reads the current secrets, so that they can be replaced while the silo runs.
        _clientSecrets = () => [.. options.CurrentValue.ClientSecrets];
        _peers = new(() => new PeerOptions
        {
            Security = new NodeSecurity
            {
                Secrets = _cluster.ClusterSecrets.Count == 0 ? null : () => [.. options.CurrentValue.ClusterSecrets],
                Tls = _cluster.Tls,
            },
            FrameBytesMax = FrameBytesMax,
            AllowSharedServer = _cluster.AllowSharedServer,
            BatchTimeout = TimeSpan.FromSeconds(10), // A node that has just started is slow under a burst.
        });
    }

    /// <summary>The TLS of the connections to nodes; null for none.</summary>
    public NodeTls? Tls => _cluster.Tls;

    public string? DataDirectory => _cluster.DataDirectory;

    /// <summary>The settings of the connections to nodes.</summary>
    public PeerOptions Peers => _peers.Value;

    /// <summary>True until the slots let the silo start.</summary>
    public bool IsWaiting { get; private set; } = true;

    private CasPaxosOptions Registers => _services.GetRequiredService<IOptions<CasPaxosOptions>>().Value;

    private RegisterHost Service => _services.GetRequiredService<RegisterHost>();

    /// <inheritdoc/>
    public string? FindProblem(string address) => _cluster.Nodes.Contains(address)
        ? null
        : $"'{Redaction.OfName(address)}' is not one of the Nodes in {nameof(CasPaxosClusterOptions)}.";

    /// <inheritdoc/>
    public ISlotStore Find(string address, int slot)
    {
        if (_cluster.Node is not null && (string.IsNullOrWhiteSpace(_cluster.DataDirectory)
            || !Uri.TryCreate(_cluster.Node, UriKind.Absolute, out _)))
        {
            EarlySettings.ThrowIfInvalid(_services); // Orleans asks for the slots before it checks the settings.
        }

        var node = NodeAddress.Of(new Uri(address));
        return _cluster.Node is { } own && node == NodeAddress.Of(new Uri(own))
            ? new SqliteSlotStore(NodeFigures.AddTo(_cluster.Store, _services, _catchUp, _offer, _arrival), slot, node)
            : new GrpcSlotStore(new Uri(node), slot, _peers.Value);
    }

    /// <inheritdoc/>
    public Task<OpenedCluster> OpenAsync(Func<Task<OpenedCluster>> openAsync, CancellationToken cancellationToken) =>
        new StartGate(_cluster, Registers, _offer).OpenAsync(openAsync, cancellationToken);

    /// <inheritdoc/>
    /// <remarks>
    /// Heartbeats must never wait behind the writes of grains, so the membership has its own proposers and queues.
    /// A database or a grain storage allows only a few calls at a time. If a slot is in one, the membership therefore
    /// has its own host too.
    /// </remarks>
    public IRegisterClient ConnectMembership(RegisterHostOptions clustering)
    {
        if (Registers.Slots.Any(static slot => slot.Node is null))
        {
            _membership = _services.GetRequiredService<ProviderHosts>().Add(
                Service.Options with { Name = clustering.Name, Connect = null, EraseInterval = TimeSpan.Zero });
        }

        return new DirectRegisters(_membership ?? Service, clustering);
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SiloNode), ServiceLifecycleStage.First, StartAsync, StopAsync);

    /// <inheritdoc/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await (_role?.StopAsync(CancellationToken.None) ?? Task.CompletedTask);
        await _arrival.DisposeAsync();
        await _catchUp.DisposeAsync();
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await (_watch?.DisposeAsync() ?? ValueTask.CompletedTask);
            await server.DisposeAsync();
        }
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        if (_cluster.Node is { } node)
        {
            var own = Find(node, _cluster.SlotIn(Registers)!.Value);
            _server = new NodeServer(_cluster.Store, () => new(own, FindMembers(own)), ServerOptions(), _loggers);
            await _server.StartAsync(cancellationToken);
            LogServes(node, ListenAddress.Describe(_cluster.EndPoint), _cluster.Store.Path);
            if (!_cluster.AllowAnyFileSystem && PodFolder.FindProblem(_cluster.DataDirectory!) is { } problem)
            {
                LogUnsafeFolder(problem);
            }
        }

        await (_membership ?? Service).StartAsync(cancellationToken);
        IsWaiting = false;
        await (_services.GetService<DefaultDirectory>()?.ChooseAsync(cancellationToken) ?? Task.CompletedTask);
        var host = _membership ?? Service;

        // It asks the stores themselves, because no grain can be called yet.
        var registers = new RegisterClient(
            host.View.Configuration,
            stripes: 1,
            (members, _) => [.. host.Use(members).Select(static slot => slot?.Acceptor)],
            static _ => 0,
            options: new() { HostEnvironment = host.HostEnvironment });
        if (host.View is { Configuration.Epoch: 1, Nodes.Count: > 0, CanList: true })
        {
            var ownsMembership = _services.GetService<DefaultDirectory>() is not null;
            await FirstStart.DecideAsync(registers, ownsMembership ? ReservedKeys.Membership : "", cancellationToken);
        }

        if (_server is { } server)
        {
            await WatchAsync(server, new NodeRole(_cluster, server, _catchUp, host, registers, _logger));
        }
    }

    private async Task WatchAsync(NodeServer server, NodeRole role)
    {
        _watch = new StoreWatch(
            _cluster.SlotIn(Registers)!.Value,
            _cluster.Store,
            role.StatusAsync,
            _services.GetService<HealthSources>(),
            _logger);
        var jobs = JobRunner.Of(_services);
        _watch.Start(jobs);
        role.FollowCatchUp();
        var peers = new PeerContacts(_services, _membership ?? Service);
        _arrival.Start(peers, role, _services.GetService<HealthSources>());
        if (await server.FindCeilingAsync() is { } ceiling)
        {
            _watch.CheckCeiling(ceiling, TimeProvider.System.GetUtcNow());
        }

        _role = jobs.Add(role.Job);
        _role.Start();
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await (_role?.StopAsync(CancellationToken.None) ?? Task.CompletedTask);
        if (_server is { } server && FindMembership() is { } membership)
        {
            // The delay takes the wait for a quorum over. It asks the stores, and so also sees a node that returns.
            var delayed = _cluster.StopDelayMax > TimeSpan.Zero && !IsWaiting ? server.Slot.Slot : null;
            var gate = new StopGate(
                membership, silos => delayed is not null || HaveQuorum(silos), TimeProvider.System, _logger);
            if (await gate.WaitAsync(cancellationToken) && delayed is not null)
            {
                await new StopDelay(_membership ?? Service, delayed.Incarnation, membership, _logger)
                    .WaitAsync(_cluster.StopDelayMax);
            }

            await server.StopAsync(cancellationToken);
        }

        await DisposeAsync();
    }

    /// <returns>Null if the host is disposed without a stop. The node then waits for nobody.</returns>
    private IMembershipTable? FindMembership()
    {
        try
        {
            return _services.GetRequiredService<IMembershipTable>();
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>True if a quorum is left when only these silos run. Databases do not stop with silos.</summary>
    private bool HaveQuorum(IReadOnlyList<SiloAddress> silos)
    {
        var map = _services.GetRequiredService<AcceptorMap>();
        if (!Service.IsOpen)
        {
            return true;
        }

        var view = Service.View;
        var left =
            view.Configuration.All.Except(view.Nodes).Union(SlotSet.Of(silos.Select(map.FindSlot).OfType<int>()));
        var own = _server?.Slot.Slot is { } slot ? view.Configuration.FindSlot(slot.Incarnation) : null;
        return view.Configuration.TeamOf(own ?? -1).IsReadQuorum(left);
    }

    /// <summary>A silo that stops may have disposed its services.</summary>
    private bool IsActive() => _role is not null
        && _server is not null
        && _services.GetRequiredService<ISiloStatusOracle>().CurrentStatus == SiloStatus.Active;

    private AcceptorServerOptions ServerOptions() => new()
    {
        Listen = _cluster.EndPoint,
        Security = _peers.Value.Security,
        FrameBytesMax = _peers.Value.FrameBytesMax,
        ConnectionsMax = 10_000, // Each client has a connection. Many clients must not keep silos out.
        GreetingMax = TimeSpan.FromSeconds(30), // A tool on a starved machine is slow.
        Gateways = _cluster.ClientSecrets.Count == 0 && _cluster.Tls is null
            ? null
            : new NodeGateways(this, _services).FindAsync,
        ClientSecrets = _cluster.ClientSecrets.Count == 0 ? null : _clientSecrets,
    };

    /// <summary>
    /// Finds the stores of all slots. The others store the marks of this one, which asks for them before it serves
    /// (rule 5).
    /// </summary>
    private OpenedMembers FindMembers(ISlotStore own) => new(
        new FoundStores(
            [
                own,
                .. Registers.Slots.Index().Where(slot => slot.Item.Node != _cluster.Node)
                    .Select(slot => SlotStoreFactory.Find(
                        _services, slot.Item, slot.Index, new(), new PostgresAcceptorOptions().StatementTimeout)),
            ],
            _services.FindStore),
        new SlotServers(_cluster.AllowSharedServer));

    [LoggerMessage(2030, LogLevel.Information, "Node {Node} serves its replica at {EndPoint}, from {Store}.")]
    private partial void LogServes(string node, string endPoint, string store);

    [LoggerMessage(2024, LogLevel.Warning, "The store of this node is not safe. {Problem}")]
    private partial void LogUnsafeFolder(string problem);
}
