using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The kind of store of the slots.</summary>
internal enum StoreKind
{
    /// <summary>Each silo has the store of its slot in a file.</summary>
    Embedded,

    /// <summary>Each slot has a PostgreSQL server.</summary>
    Postgres,

    /// <summary>The slots are in three products: a file of a silo, PostgreSQL and MariaDB.</summary>
    Mixed,

    /// <summary>The slots are in MariaDB, PostgreSQL and MySQL. Without MySQL, two are in MariaDB.</summary>
    AdoNet,
}

/// <summary>Three silos with one slot each. A proxy before each slot can delay or lose its requests.</summary>
internal abstract class ChaosCluster : IAsyncDisposable
{
    /// <summary>The number of slots. Each has a silo.</summary>
    public const int Slots = 3;

    private static readonly TimeSpan Slowness = TimeSpan.FromMilliseconds(300); // In each direction.

    private readonly List<TcpProxy> _proxies = [];
    private SiloProcessCluster? _silos;

    public SiloProcessCluster Silos => _silos!;

    /// <summary>Makes a client one of a zone; null if the silos have no zones.</summary>
    public virtual Action<IClientBuilder, string>? JoinZone => null;

    public static async Task<ChaosCluster> StartAsync(StoreKind store)
    {
        ChaosCluster cluster = store switch
        {
            StoreKind.Embedded => new NodeChaosCluster(),
            StoreKind.Postgres => new PostgresChaosCluster(),
            StoreKind.AdoNet => new AdoNetChaosCluster(),
            _ => new MixedChaosCluster(),
        };
        try
        {
            cluster._silos = await cluster.StartSilosAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the kinds of faults that can affect a slot.</summary>
    public IReadOnlyList<FaultKind> KindsOf(int slot) => ServerOf(slot) is null
        ? [FaultKind.KillSilo, FaultKind.PauseSilo, FaultKind.SlowSlot, FaultKind.CutSlot]
        : Enum.GetValues<FaultKind>();

    /// <summary>Begins a fault.</summary>
    public async Task HurtAsync(Fault fault)
    {
        var server = ServerOf(fault.Slot);
        switch (fault.Kind)
        {
            case FaultKind.KillServer:
                await server!.KillAsync();
                break;
            case FaultKind.PauseServer:
                await server!.PauseAsync();
                break;
            case FaultKind.KillBoth:
                await Task.WhenAll(Silos.Silos[fault.Slot].KillAsync(), server!.KillAsync());
                break;
            case FaultKind.KillSilo:
                await Silos.Silos[fault.Slot].KillAsync();
                break;
            case FaultKind.PauseSilo:
                Silos.Silos[fault.Slot].Pause();
                break;
            case FaultKind.SlowSlot:
                _proxies[fault.Slot].Delay = Slowness;
                break;
            case FaultKind.CutSlot:
                _proxies[fault.Slot].Mode = ProxyMode.BlackHole;
                break;
        }
    }

    /// <summary>Ends a fault, and waits until the cluster has recovered.</summary>
    /// <exception cref="InvalidOperationException">The cluster did not recover in time.</exception>
    public async Task HealAsync(Fault fault)
    {
        var server = ServerOf(fault.Slot);
        if (fault.Kind == FaultKind.PauseServer)
        {
            await server!.ResumeAsync();
        }

        if (server is { IsRunning: false })
        {
            await server.RestartAsync();
        }

        var proxy = _proxies[fault.Slot];
        proxy.Delay = TimeSpan.Zero;
        if (proxy.Mode == ProxyMode.BlackHole)
        {
            proxy.Mode = ProxyMode.Pass;
            proxy.CutAll(); // These connections have lost data, so they cannot be used any more.
        }

        if (fault.Kind == FaultKind.PauseSilo)
        {
            Silos.Silos[fault.Slot].Resume();
        }

        await Silos.HealAsync();
    }

    public virtual async ValueTask DisposeAsync()
    {
        if (_silos is not null)
        {
            await _silos.DisposeAsync();
        }

        foreach (var proxy in _proxies)
        {
            await proxy.DisposeAsync();
        }
    }

    /// <summary>Returns the database server of a slot; null if the slot is in a file of its silo.</summary>
    protected abstract ITestServer? ServerOf(int slot);

    protected abstract Task<SiloProcessCluster> StartSilosAsync();

    /// <summary>Puts a proxy before the port of the next slot.</summary>
    /// <returns>The port of the proxy.</returns>
    protected int Shield(int port)
    {
        _proxies.Add(new TcpProxy(port));
        return _proxies[^1].Port;
    }
}
