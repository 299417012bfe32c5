using CasPaxos.Acceptors;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Hostile planners with the shipped commands. They form and dissolve shards, send partitions back and forth, replace
/// live members, and ask for changes that the map must refuse. They pause, so that their messages come epochs late.
/// After the faults, the last change must end, and all shards must become whole and clean.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="keys">All registers that callers use.</param>
internal sealed class Planners(Cluster cluster, RegisterKey[] keys) : IClusterActor
{
    public const int TeamsMax = 3;

    private const int LastStepsMax = 12;

    private readonly SimulationRandom _random = cluster.Random;
    private readonly int _count = cluster.Random.Pick(1, 2, 2);
    private readonly double _pauseMax = cluster.Random.Pick(0.1, 0.5);
    private readonly double _cleaningShare = cluster.Random.Pick(0.1, 0.6, 0.6);

    /// <summary>True if they change weights. No store may lose data then.</summary>
    public bool Weighs { get; init; }

    public override string ToString() => $"{_count} planners";

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(0, _count).Select(_ => cluster.KeepRunningAsync(
        "planner",
        async process =>
        {
            for (; !cluster.IsCalm; await cluster.World.SleepAsync(_pauseMax * _random.NextDouble()))
            {
                await TakeStepAsync(process);
            }
        })));

    public Task JudgeAsync() => cluster.StartProcess("planner", async process =>
    {
        for (var steps = 0; cluster.Newest.IsJoint || HasLeftovers(cluster.Newest) || cluster.Lost.Count > 0; steps++)
        {
            if (await TakeStepAsync(process) is var failure && steps == LastStepsMax)
            {
                cluster.World.Violate($"after the faults have ended, the shards do not come to rest: {failure}");
            }
        }
    });

    private static bool HasLeftovers(Configuration now) =>
        now.Map?.Teams.Any(static team => team is { HasLeftovers: true, IsLeaving: false }) == true;

    private static MemberCommand Of(HealingStep step, ConfigurationRecord seen) => new(
        step.Why,
        (process, _) => new TeamCommands(process.Registers, process.Opened.Members.FindNew, process.Name)
            .TakeAsync(step, new(seen, Members: [], Empty: []), default));

    /// <returns>Why it has failed; null if it has not.</returns>
    private async Task<string?> TakeStepAsync(ClusterProcess process)
    {
        var options = MemberCommand.DrawOptions(cluster, process, asksSilos: false);
        var changes = new MembershipChanges(process.Registers, options);
        try
        {
            if (Draw(process, await changes.ReadAsync(default)) is { } command)
            {
                cluster.World.Note("fault", $"{process.Name} begins: {command.Text}.");
                await command.Body(process, changes);
            }

            return null;
        }
        catch (Exception failure) when (failure is ArgumentException || MemberCommand.IsExpected(failure, cluster))
        {
            cluster.World.Note("note", $"{process.Name} fails. {failure.Message}");
            return failure.Message;
        }
    }

    private MemberCommand? Draw(ClusterProcess process, ConfigurationRecord seen)
    {
        var now = seen.Configuration;
        if (now.IsJoint)
        {
            return _random.Chance(IsStuck(now) ? 0.6 : cluster.IsCalm ? 0 : 0.15)
                ? Of(new HealingStep.TakeBack("a take-back"), seen)
                : !cluster.IsCalm && _random.Chance(0.1) ? Mistakes.ReplaceDuringChange(cluster, DrawSlot(now))
                : MemberCommand.Resume();
        }

        if (cluster.Lost.Intersect(now.All).ToList() is [var lost, ..] && (cluster.IsCalm || _random.Chance(0.7)))
        {
            return Replace(now, lost);
        }

        if (HasLeftovers(now) && (cluster.IsCalm || _random.Chance(_cleaningShare)))
        {
            if (!cluster.IsCalm && _random.Chance(0.3))
            {
                var seconds = Cluster.FaultMax * _random.NextDouble() / 2;
                cluster.World.After(0.05 * _random.NextDouble(), () => process.Process.Pause(seconds));
            }

            return !cluster.IsCalm && _random.Chance(0.2)
                ? Mistakes.RecordCleaningLate(cluster, now)
                : Of(new HealingStep.Clean("a cleaning"), seen);
        }

        return cluster.IsCalm ? null : DrawChange(seen);
    }

    private MemberCommand? DrawChange(ConfigurationRecord seen)
    {
        var (now, some) = (seen.Configuration, _random.Pick(seen.Configuration.Teams.AsSpan()));
        return _random.Next(100) switch
        {
            var draw when now.Teams.Length < (draw < 8 ? TeamsMax : 2) => Form(seen),
            >= 8 and < 16 when cluster.Lost.Count == 0 => Replace(now, DrawSlot(now)),
            >= 16 and < 20 => Of(new HealingStep.Mark(_random.Chance(0.5) ? [some.Holder.Team] : [], "a mark"), seen),
            >= 20 and < 35 => Of(DrawDrain(now, some.Holder.Team), seen),
            >= 35 and < 40 => Mistakes.AskAnotherShard(cluster, _random.Pick<RegisterKey>(keys)),
            >= 40 and < 50 when Weighs => MemberCommand.Of(new()
            {
                Team = some.Holder.Team, Weights = JobWorkloads.DrawWeights(_random, some.Slots), AcceptRisk = true,
            }),
            _ => Of(DrawHandOver(now), seen),
        };
    }

    /// <summary>Every new member must hold each register, so a change cannot end if one has lost any.</summary>
    private bool IsStuck(Configuration now) => cluster.Newest.Epoch == now.Epoch && now.Joint
        .SelectMany(static view => view.Halves[^1].Slots.Except(view.Halves[0].Slots).ToList())
        .Any(slot => cluster.Lost.Contains(slot) || cluster.ServerOf(slot).Disk.Rows.ContainsValue(AcceptorRow.Lost));

    private int DrawSlot(Configuration now) => _random.Pick<int>([.. now.All.ToList()]);

    private MemberCommand Replace(Configuration now, int slot) => MemberCommand.Of(
        new(slot, cluster.AddServer().Address) { IfEpoch = now.Epoch, AllowDegraded = true, AcceptRisk = true });

    private MemberCommand Form(ConfigurationRecord seen) =>
        (_random.Chance(0.5) && !Weighs ? Mistakes.FormWithUsedStore(cluster, seen.Configuration) : null) ?? Of(
            new HealingStep.Form(
                [[.. Enumerable.Range(0, Team.Size).Select(_ => cluster.AddServer().Address)]], "a new shard"),
            seen);

    /// <summary>Moves some registers, each to any shard. So a shard may give and take at once.</summary>
    private HealingStep.HandOver DrawHandOver(Configuration now)
    {
        var (isCareful, share) = (_random.Chance(0.8), _random.Pick(0.3, 0.7));
        int[] takers =
        [
            .. now.Map!.Teams.Where(team => !(isCareful && team.HasLeftovers)).Select(static team => team.Number)
                .DefaultIfEmpty(),
        ];
        var moved = keys.Select(Partition.Of).Distinct().Where(_ => _random.Chance(share));
        return new(moved.ToDictionary(static partition => partition, _ => _random.Pick<int>(takers)), "a hand-over");
    }

    private HealingStep DrawDrain(Configuration now, int team)
    {
        var taker = _random.Pick(now.Teams.AsSpan()).Holder.Team;
        var empty = now.Map!.Teams.Skip(1).FirstOrDefault(one => now.Map.CountOf(one.Number) == 0);
        return empty is not null || _random.Chance(0.3)
            ? new HealingStep.Dissolve([empty?.Number ?? team], "a dissolution")
            : new HealingStep.HandOver(
                now.Map.Holders.Index().Where(one => one.Item.Team == team).ToDictionary(one => one.Index, _ => taker),
                "a drain");
    }
}
