using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Moves partitions back and forth between two shards with the shipped commands, so that the jobs meet hand-overs and
/// leftovers. After the faults, the last hand-over and its cleaning must end.
/// </summary>
internal sealed class HandOvers(Cluster cluster, ChosenRecords chosen) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;

    public override string ToString() => "hand-overs";

    public Task RunAsync() => cluster.KeepRunningAsync("planner", async process =>
    {
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(2 * _random.NextDouble()))
        {
            await TakeStepAsync(process);
        }
    });

    public Task JudgeAsync() => cluster.StartProcess("planner", async process =>
    {
        for (var steps = 0; cluster.Newest.IsHandingOver || HasLeftovers(cluster.Newest); steps++)
        {
            if (await TakeStepAsync(process) is var failure && steps == 3)
            {
                cluster.World.Violate($"after the faults have ended, a hand-over does not end: {failure}");
            }
        }
    });

    private static bool HasLeftovers(Configuration members) => members.Map!.Teams.Any(static team => team.HasLeftovers);

    /// <returns>Why it has failed; null if it has not.</returns>
    private async Task<string?> TakeStepAsync(ClusterProcess process)
    {
        var options = new MembershipOptions { PageSize = _random.Pick(3, 1000), TriesMax = 3 };
        var changes = new MembershipChanges(process.Registers, options);
        try
        {
            var record = await changes.ReadAsync(default);
            if (record.Configuration.IsHandingOver)
            {
                await changes.FinishAsync(progress: null, default);
            }
            else if (DrawStep(record.Configuration) is { } step)
            {
                cluster.World.Note("fault", $"{process.Name} begins: {step.Why}.");
                await new TeamCommands(process.Registers, process.Opened.Members.FindNew, process.Name)
                    .TakeAsync(step, new(record, Members: [], Empty: []), default);
            }

            return null;
        }
        catch (Exception failure) when (
            failure is MemberRefusedException or RegisterException or AcceptorUnavailableException
            || (failure is InvalidOperationException
                && failure.Message.Contains("meanwhile", StringComparison.Ordinal)))
        {
            return failure.Message;
        }
    }

    private HealingStep? DrawStep(Configuration now)
    {
        var takers = chosen.Keys.Select(Partition.Of).Distinct().Where(_ => _random.Chance(0.4))
            .ToDictionary(static partition => partition, partition => 1 - now.Map!.Holders[partition].Team);
        return HasLeftovers(now) ? new HealingStep.Clean("a cleaning")
            : takers.Count > 0 && !cluster.IsCalm ? new HealingStep.HandOver(takers, "a hand-over")
            : null;
    }
}
