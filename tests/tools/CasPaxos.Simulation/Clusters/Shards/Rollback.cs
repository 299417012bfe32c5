using CasPaxos.Acceptors;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// A cluster grows and writes. Then a whole shard starts from snapshots of its machines, which no store can tell from
/// the original (rule P12). Each node admits its own store, and <see cref="Hearing"/> judges that.
/// </summary>
internal sealed class Rollback(Cluster cluster) : IClusterActor
{
    private const int TeamsMax = 4;
    private const double StepSeconds = 10;

    private readonly SimulationRandom _random = cluster.Random;
    private readonly int _steps = cluster.Random.Pick(0, 16);
    private readonly List<Dictionary<ModelServer, StoreDisk>> _snapshots = [];

    /// <summary>The last mark of each store at which all nodes of the present shards were up.</summary>
    private readonly Dictionary<ModelServer, OpeningMark> _witnessed = [];

    public override string ToString() => "a shard goes back";

    public Task RunAsync() => cluster.StartProcess("operator", async process =>
    {
        // So the configuration register exists before the first map.
        var changes = new MembershipChanges(process.Registers, new());
        await changes.WriteAsync(static record => new(record.Configuration.RaiseVersionFloor(1)), default);
        for (var step = 0; step < _steps || _snapshots.Count == 0 || cluster.Newest.Map is null; step++)
        {
            await TakeStepAsync(process, changes);
        }

        var snapshot = _snapshots[_random.Next(_snapshots.Count)];
        if (await PutBackAsync(snapshot))
        {
            await JudgeChangeAsync(changes, snapshot.Values.Any(disk => disk.Epoch < cluster.Newest.Epoch));
        }

        cluster.Processes.ForEach(cluster.Kill);
    });

    private static IEnumerable<ModelAcceptor> AcceptorsOf(ClusterProcess process) =>
        process.Opened.Open(process.Registers.Configuration).Select(static slot => slot?.Acceptor)
            .OfType<ModelAcceptor>();

    /// <returns>False if the store does not serve.</returns>
    private static async Task<bool> TryUseAsync(ModelAcceptor acceptor, bool writes)
    {
        try
        {
            return await acceptor.UseAsync("Batch", writes, static () => true, default);
        }
        catch (AcceptorUnavailableException)
        {
            return false;
        }
    }

    private async Task TakeStepAsync(ClusterProcess process, MembershipChanges changes)
    {
        var team = _random.Pick(cluster.Newest.Teams.AsSpan()).All.ToList().ConvertAll(cluster.ServerOf);
        switch (_random.Next(6))
        {
            case 0 when cluster.Newest.Teams.Length < TeamsMax:
                string[] nodes = [.. Enumerable.Range(0, Team.Size).Select(_ => cluster.AddServer().Address)];
                await new TeamCommands(process.Registers, process.Opened.Members.FindNew, process.Name).TakeAsync(
                    new HealingStep.Form([nodes], "growth"), new(await changes.ReadAsync(default), [], []), default);
                _witnessed.Clear(); // A new witness hears only the next mark.
                break;
            case 1:
                _snapshots.Add(team.ToDictionary(static server => server, static server => server.Disk));
                break;
            default:
                var isWhole = CutOff(_random.Pick(0, 0, 0.3));
                foreach (var acceptor in AcceptorsOf(process).Where(one => team.Contains(one.Server)))
                {
                    var isWritten = await TryUseAsync(acceptor, writes: true);
                    await acceptor.SettleAsync();
                    if (isWritten && isWhole)
                    {
                        _witnessed[acceptor.Server] = acceptor.Server.Disk.Marks.MaxBy(static mark => mark.Mark);
                    }
                }

                CutOff(share: 0);
                await cluster.World.SleepAsync(StepSeconds);
                break;
        }
    }

    /// <returns>True if all nodes can be reached.</returns>
    private bool CutOff(double share, ModelServer? except = null)
    {
        cluster.Servers.ForEach(server => server.IsCutOff = server != except && _random.Chance(share));
        return !cluster.Servers.Exists(static server => server.IsCutOff);
    }

    /// <returns>True if the shard is home, and has a quorum again.</returns>
    private async Task<bool> PutBackAsync(Dictionary<ModelServer, StoreDisk> snapshot)
    {
        foreach (var (server, disk) in snapshot)
        {
            cluster.World.Note("fault", $"{server.Name} returns from a snapshot of epoch {disk.Epoch}.");
            server.MayServeOld = true;
            server.Crash(0, disk with { IsOld = true });
        }

        foreach (var (server, disk) in snapshot)
        {
            CutOff(_random.Pick(0, 0.3, 0.6), except: server);
            if (await StartAsync(server) && !cluster.Servers.Except(snapshot.Keys).Any(static other => other.IsCutOff)
                && _witnessed.TryGetValue(server, out var mark)
                && Openings.FindForgotten(disk.Marks, [mark]) is not null)
            {
                cluster.World.Violate("a shard has gone back and serves, although all other shards have answered");
            }
        }

        cluster.Servers.ForEach(server => server.IsCutOff = !snapshot.ContainsKey(server));
        return snapshot.ContainsKey(cluster.ServerOf(0)) && snapshot.Keys.Count(static server => server.Serves) >= 2;
    }

    /// <summary>A store with a map of its own must also be safe before its process knows a configuration.</summary>
    private async Task<bool> StartAsync(ModelServer node)
    {
        var (members, servers) = (cluster.Newest, new SlotServers(sharingAllowed: true));
        if (node.Disk.Identity!.Configuration!.Map is null || _random.Chance(0.6))
        {
            servers.Use(members);
        }

        var acceptors = members.All.ToList().ConvertAll(slot =>
        {
            var link = new ServerLink(cluster.World, node.Name, cluster.ServerOf(slot));
            return new ModelAcceptor(new(cluster, link, members, slot, servers) { IsOwn = true });
        });
        var serves = await TryUseAsync(acceptors.Single(acceptor => acceptor.Server == node), writes: false);
        acceptors.ForEach(static acceptor => acceptor.Dispose());
        return serves;
    }

    /// <summary>A process that has been running all the time must not make an epoch for the second time.</summary>
    private async Task JudgeChangeAsync(MembershipChanges changes, bool hasLostEpochs)
    {
        try
        {
            if ((await changes.ReadAsync(default)).Configuration.Epoch is var epoch && epoch < cluster.Newest.Epoch)
            {
                cluster.World.Violate($"a change would begin from epoch {epoch} again");
            }
        }
        catch (Exception failure) when (MemberCommand.IsExpected(failure, cluster))
        {
            cluster.World.Note("note", failure.Message);
        }
        catch (InvalidOperationException alarm) when (alarm.Message.Contains("put back", StringComparison.Ordinal))
        {
            cluster.World.Note("note", alarm.Message);
            if (!hasLostEpochs)
            {
                cluster.World.Violate("a change is refused although no epoch was lost");
            }
        }
    }
}
