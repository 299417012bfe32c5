using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Silos that run the shipped rejoin at the same time, and one that erases. The other silos answer no roll call, as
/// if they were paused, so fences meet former primaries in use. After the faults, every replica must come back.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="judge">Knows who votes.</param>
/// <param name="hasClone">True if the caretakers reach a copy of replica 0, which a further silo uses.</param>
internal sealed class Caretakers(Cluster cluster, RejoinJudge judge, bool hasClone) : IClusterActor
{
    private const string Role = "caretaker";
    private const int RunsMax = 10;

    private readonly int _count = cluster.Random.Between(1, 2);
    private readonly int _pageSize = cluster.Random.Pick(2, 5, 2000);

    /// <summary>While it returns true, they go on after the faults.</summary>
    private Func<bool> IsNeeded { get; init; } = static () => false;

    public static (Cluster, IClusterActor[]) Draw(ClientWorld world)
    {
        var cluster = new Cluster(world, world.Random.Pick(3, 3, 3, 4, 5), hasNodes: false, isNear: true);
        var judge = new RejoinJudge(cluster);
        if (world.Seed % 10 == 3)
        {
            return (cluster, [new Caretakers(cluster, judge, hasClone: true), new Callers(cluster)]);
        }

        if (world.Seed % 10 == 5)
        {
            cluster.Servers.ForEach(static server => server.HidesHistory = true);
            return (cluster,
            [
                new ClusterFaults(cluster) { IsSuspended = static () => true, RefusalRate = 0.3 },
                new Promotions(cluster, judge), new Caretakers(cluster, judge, hasClone: false),
                new Callers(cluster), new ShortLives(cluster),
            ]);
        }

        return (cluster,
        [
            new ClusterFaults(cluster) { LosesData = false, RefusalRate = world.Random.Pick(0, 0.1, 0.3) },
            new Promotions(cluster, judge), new Caretakers(cluster, judge, hasClone: false),
            new Callers(cluster), new ShortLives(cluster),
        ]);
    }

    public static (Cluster, IClusterActor[]) DrawSecondPromotion(ClientWorld world)
    {
        var cluster = new Cluster(world, world.Random.Pick(3, 3, 3, 4), hasNodes: false, isNear: true);
        var judge = new RejoinJudge(cluster);
        var promotions = new SecondPromotions(cluster, judge);
        var faults = new ClusterFaults(cluster)
        {
            LosesData = false,
            RefusalRate = world.Random.Pick(0, 0.1, 0.3),
            IsSuspended = () => promotions.IsFencing,
        };
        var caretakers = new Caretakers(cluster, judge, hasClone: false) { IsNeeded = () => promotions.IsFencing };
        return (cluster, [faults, promotions, caretakers, new Callers(cluster) { PauseMax = 0.6 }]);
    }

    public override string ToString() => $"{_count} caretakers{(hasClone ? " reach a clone" : "")}";

    public async Task RunAsync()
    {
        if (hasClone)
        {
            var clone = cluster.Servers[0].Fork("clone");
            clone.Crash(0, clone.Disk.Promoted());
            cluster.Servers[0].Route = link => link.Process.StartsWith(Role, StringComparison.Ordinal) ? clone : null;
        }

        await Task.WhenAll(Enumerable.Range(0, _count).Select(_ => cluster.KeepRunningAsync(Role, CareAsync))
            .Append(cluster.KeepRunningAsync("eraser", EraseAsync))
            .Append(hasClone ? cluster.KeepRunningAsync("silo", AnswerAsync) : Task.CompletedTask));
        if (hasClone && cluster.Newest.Epoch > 1)
        {
            cluster.World.Violate("a clone has fenced out a replica that a silo uses");
        }
    }

    public Task JudgeAsync() => hasClone ? Task.CompletedTask : cluster.StartProcess(
        Role,
        async process =>
        {
            using var rejoiner = Open(process);
            for (var runs = 0; CanRejoin(); runs++)
            {
                if (runs == RunsMax)
                {
                    cluster.World.Violate($"after {runs} runs without faults, a replica has not rejoined");
                }

                await process.Registers.Configurations.ExchangeAsync(default);
                await TryAsync(process, () => rejoiner.RunAsync(default));
                await cluster.World.SleepAsync(1);
            }

            judge.Judge();
        });

    /// <summary>An operator is needed for two replicas at once, an empty one, and an earlier incarnation.</summary>
    private bool CanRejoin() => cluster.Newest.All.Except(judge.Voting).ToList() is [var slot]
        && cluster.Servers[slot].Disk is { Identity: { } own } disk
        && (disk.Claim?.Formers ?? []).Append(own.Incarnation).Contains(cluster.Newest.Incarnations[slot]);

    private Rejoiner Open(ClusterProcess process) =>
        new(process.Registers, known => process.Opened.Open(known), process.Opened.Members.FindNew)
        {
            PageSize = _pageSize,
            OnRejoined = hasClone ? null : (_, _) => judge.Judge(),
        };

    private async Task CareAsync(ClusterProcess process)
    {
        using var rejoiner = Open(process);
        process.Client.HasFurtherClients = true;
        await Task.WhenAll(
            RepeatAsync(process, 1, () => rejoiner.RunAsync(default)),
            RepeatAsync(process, 4, () => rejoiner.RepairAsync(default)));
    }

    /// <summary>A sweep would also repair, and so hide the differences between the other replicas.</summary>
    private Task EraseAsync(ClusterProcess process) => RepeatAsync(process, 0.6, () => Task.WhenAll(
        from row in cluster.Servers[0].Disk.Rows
        where RecordCodec.IsTombstone(row.Value.Value.Span)
        select process.Registers.Sweeper.EraseOneAsync(row.Key, tombstone: null, default)));

    /// <summary>It outlasts each question that a caretaker has begun.</summary>
    private async Task AnswerAsync(ClusterProcess process)
    {
        var record = RollCallQuestion.In(process.Registers);
        for (var left = 2 * Cluster.FaultSeconds; left > 0; left--)
        {
            if (await record.ReadAsync(default) is ({ } question, _) && await RollCallTrial.FindObjectionAsync(
                process.Name, question, process.Opened.Slots, static _ => null, default) is { } objection)
            {
                await record.UpdateAsync(found => found!.With(process.Name, objection), default);
            }

            await cluster.World.SleepAsync(1);
        }
    }

    private async Task RepeatAsync(ClusterProcess process, double pauseMax, Func<Task> run)
    {
        for (; !cluster.IsCalm || IsNeeded(); await cluster.World.SleepAsync(pauseMax * cluster.Random.NextDouble()))
        {
            await TryAsync(process, run);
        }
    }

    private async Task TryAsync(ClusterProcess process, Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (Exception failure) when (
            failure is ClusterException or RegisterException or AcceptorUnavailableException or ObjectDisposedException)
        {
            cluster.World.Note("note", $"{process.Name}: {failure.Message}");
        }
    }
}
