using CasPaxos.Partitions;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Runs the shipped <see cref="CatchUp"/> for each node, in a process that dies with it. A node that claims to be whole
/// as of some time must have all that was chosen by then (rule 45). After the faults, each must become whole.
/// </summary>
internal sealed class Followers(Cluster cluster, ChosenRecords chosen) : IClusterActor
{
    private const double SecondsMax = 60;

    private readonly TimeSpan _interval = TimeSpan.FromSeconds(cluster.Random.Pick(0.5, 1, 3));
    private readonly Dictionary<ModelServer, Task> _nodes = [];
    private readonly Dictionary<ModelServer, double> _wholeAt = [];
    private bool _hasEnded;

    public override string ToString() => $"nodes catch up every {_interval.TotalSeconds} s";

    public async Task RunAsync()
    {
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(0.5))
        {
            StartNewNodes();
        }
    }

    public async Task JudgeAsync()
    {
        StartNewNodes();
        var began = cluster.World.Now;
        while (Intact().FirstOrDefault(server => _wholeAt.GetValueOrDefault(server) < began) is { } behind)
        {
            if (cluster.World.Now > began + SecondsMax)
            {
                cluster.World.Violate($"after the faults have ended, {behind.Name} does not become whole");
            }

            await cluster.World.SleepAsync(0.5);
        }

        _hasEnded = true;
        await Task.WhenAll(_nodes.Values);
    }

    private IEnumerable<ModelServer> Intact() =>
        cluster.Newest.All.Except(cluster.Lost).ToList().Select(cluster.ServerOf);

    private void StartNewNodes()
    {
        foreach (var server in Intact().Except(_nodes.Keys).ToList())
        {
            _nodes.Add(server, RunNodeAsync(server));
        }
    }

    private async Task RunNodeAsync(ModelServer server)
    {
        while (!_hasEnded)
        {
            var isStarted = server.Disk.Identity is { } identity && !server.IsDown
                && cluster.Newest.FindSlot(identity.Incarnation) is not null;
            await (isStarted ? cluster.StartProcess(server.Name, one => FollowAsync(one, server)) : Task.CompletedTask);
            await cluster.World.SleepAsync(cluster.Random.NextDouble());
        }
    }

    private async Task FollowAsync(ClusterProcess process, ModelServer server)
    {
        var (incarnation, own) = (server.Disk.Identity?.Incarnation, new Dictionary<NodeAcceptor, OwnNode>());
        server.Crashed += Die;
        await using (var catchUp = new CatchUp(process.Registers.Configuration, Open, _interval))
        {
            catchUp.Start();

            // Now and then it stops in order, which stores its positions.
            while (!_hasEnded && server.Disk.Identity?.Incarnation == incarnation
                && (cluster.IsCalm || !cluster.Random.Chance(0.02)))
            {
                Judge(server, catchUp.Measure());
                await cluster.World.SleepAsync(0.25);
            }
        }

        Die(); // Its client lives as long as a process does.

        void Die()
        {
            server.Crashed -= Die;
            cluster.Kill(process);
        }

        IReadOnlyList<OpenedSlot?> Open(Configuration members) => [.. process.Opened.Open(members).Select(
            slot => slot is { Acceptor: NodeAcceptor node } && slot.Incarnation == incarnation
                ? slot with { Acceptor = own[node] = own.GetValueOrDefault(node) ?? new(node) }
                : slot)];
    }

    private void Judge(ModelServer server, CopyProgress? progress)
    {
        if (progress?.WholeAge is not { } age || server.Disk.Identity is not { Configuration: { } members } identity
            || members.FindSlot(identity.Incarnation) is not { } slot)
        {
            return;
        }

        cluster.World.Note("note", $"{server.Name} is whole as of {age.TotalSeconds:0.###} s ago. {progress.Warning}");
        var asOf = (cluster.World.Events.Now - age.Ticks) * TimeSpan.NanosecondsPerTick;
        _wholeAt[server] = cluster.World.Now - age.TotalSeconds;
        foreach (var key in chosen.Keys.Except(chosen.Damaged))
        {
            if (members.For(key).Halves[0].Slots.Contains(slot)
                && chosen.FindMissed(key, server.Disk, asOf) is { } vote)
            {
                cluster.World.Violate($"{server.Name} claims to be whole, but lacks {vote.Ballot} of {key}", key.Text);
            }
        }
    }
}
