namespace CasPaxos.Simulation.Clusters;

/// <summary>Gives snapshots to all stores of a cluster, and journals to its nodes. Make it before the init.</summary>
internal sealed class StoreEngines
{
    private readonly Dictionary<ModelServer, StoreEngine> _engines = [];
    private readonly Cluster _cluster;

    public StoreEngines(Cluster cluster)
    {
        _cluster = cluster;
        cluster.NewAcceptor = seat =>
            seat.Server.IsNode ? new NodeAcceptor(seat, Of(seat.Server)) : new SnapshotAcceptor(seat, Of(seat.Server));
    }

    /// <summary>Raised for each server, before it gets its first row.</summary>
    public event Action<StoreEngine>? Added;

    /// <inheritdoc cref="StoreEngine.LateShare"/>
    public double LateShare { get; init; }

    /// <summary>True if nodes keep their promises in memory, below a durable ceiling, as SQLite does.</summary>
    public bool PromisesInMemory { get; init; }

    public StoreEngine Of(ModelServer server)
    {
        if (!_engines.TryGetValue(server, out var engine))
        {
            _engines.Add(server, engine = new(_cluster.World, server) { LateShare = LateShare });
            if (PromisesInMemory && server.IsNode)
            {
                server.Rule = (key, state, request) => engine.DecideInMemory(key, state, request, _cluster.IsCalm);
            }

            Added?.Invoke(engine);
        }

        return engine;
    }
}
