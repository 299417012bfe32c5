using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Initialises the cluster as operators do on a bad day: messages fail, a server starts late, commands are killed, and
/// two run at once. Only one cluster may come of it.
/// </summary>
/// <param name="cluster">Its servers are empty.</param>
/// <param name="weights">Null for one vote each.</param>
internal sealed class Founders(Cluster cluster, int[]? weights)
{
    private const int RoundsMax = 30;

    private readonly SimulationRandom _random = cluster.Random;
    private readonly HashSet<Guid> _founded = [];
    private int _commands;

    private bool IsFounded => cluster.Servers.TrueForAll(static server => server.Disk.Identity is { Complete: true });

    public async Task RunAsync()
    {
        for (var round = 0; !IsFounded; round++)
        {
            if (round == RoundsMax)
            {
                cluster.World.Violate("no init can be finished");
            }

            await TryAsync(isStormy: round < 3);
        }

        cluster.Servers.ForEach(static server => server.FaultRate = 0);
        await InitializeAsync(new(cluster, "init"), resume: _random.Chance(0.5));
        _founded.UnionWith(cluster.Servers.Select(static server => server.Disk.Identity!.ClusterId));
        if (_founded.Count > 1)
        {
            cluster.World.Violate("the inits have made two clusters");
        }
    }

    private async Task TryAsync(bool isStormy)
    {
        // As the message of a failed init advises. No store has served yet.
        if (!isStormy && !cluster.Servers.Exists(static server => server.Disk.Identity is { Complete: true }))
        {
            cluster.Servers.ForEach(static server => server.Crash(0, new()));
        }

        cluster.Servers.ForEach(server => server.FaultRate = isStormy ? _random.Pick(0, 0, 0.2) : 0);
        _random.Pick<ModelServer>([.. cluster.Servers]).Crash(_random.Pick(0, 0, 0.6));
        List<ClusterProcess> commands =
            [.. Enumerable.Range(0, isStormy ? _random.Between(1, 2) : 1).Select(_ => Start(isStormy))];
        await cluster.World.SleepAsync(isStormy && _random.Chance(0.3) ? 0.2 * _random.NextDouble() : 3);
        commands.ForEach(static command => command.Process.IsDead = true);
    }

    private ClusterProcess Start(bool isStormy)
    {
        var command = new ClusterProcess(cluster, $"init {_commands++}");
        cluster.World.Start(command.Process, () => InitializeAsync(command, resume: !isStormy || _random.Chance(0.5)));
        return command;
    }

    private async Task InitializeAsync(ClusterProcess command, bool resume)
    {
        var init = new ClusterInit(null, null, resume, AllowSharedServer: false)
        {
            Weights = weights,
            AcceptRisk = true,
        };
        try
        {
            var (configuration, _) = await InitWait.RunAsync(
                () => ClusterSlots.InitializeAsync([.. cluster.Servers.Select(command.StoreOf)], init, default),
                TimeSpan.FromSeconds(1),
                waits: static _ => { },
                default);
            _founded.Add(configuration.ClusterId);
            if (!IsFounded)
            {
                cluster.World.Violate("an init has ended, but a store is not complete");
            }
        }
        catch (ClusterException refused)
        {
            cluster.World.Note("note", $"{command.Name} fails. {refused.Message}");
        }
    }
}
