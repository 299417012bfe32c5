using System.CommandLine;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Changes the members of a real cluster under load, and checks what its users get.</summary>
/// <param name="gapMax">The longest time that a register or a grain may be without a successful operation.</param>
internal sealed class MemberRun(MemberCluster cluster, Act[] acts, int seed, TimeSpan gapMax)
{
    private readonly Report _report = new();
    private TimeSpan _stalled;

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "members",
            "Changes the members of an Orleans cluster that stores its own state, under load and with faults. No " +
            "operation may fail or wait too long, nothing may be lost, and each change must end as intended.");
        var acts = command.Option("--acts", "What happens, in this order.", Enum.GetValues<Act>());
        var gap = command.Number("--gap", "The most seconds without a successful operation.", 1.0, 0.1, 3600);
        var seed = command.Seed();
        var store = command.Store(Enum.GetValues<ReplicaKind>());
        return command.Runs(async () =>
        {
            var cutsNodes = store() is ReplicaKind.Embedded or ReplicaKind.Mixed
                && acts().Any(static act => act is Act.Faults or Act.Sizes);
            await using var network = cutsNodes ? await SiloNetwork.TryCreateAsync(MemberCluster.SilosMax) : null;
            var cluster = new MemberCluster(store(), network);
            var run = new MemberRun(cluster, [.. acts().Distinct()], seed(), TimeSpan.FromSeconds(gap()));
            return await cluster.RunAsync(run.RunAsync);
        });
    }

    private async Task<bool> RunAsync()
    {
        await cluster.CreateAsync(spareStorages: acts.Count(act => act is Act.Rolling or Act.Faults or Act.Wiped));
        await using var load = new MemberLoad(seed);
        await load.StartAsync(cluster.Front);
        await using var stalls = new MachineStalls();
        using var admin = new MemberOperator(cluster, load);
        Judge("started", Take(load).OnlyFailures, stalls);
        var play = new MemberActs(
            cluster, load, admin, seed, (what, siloHasFailed) => Judge(what, Take(load, siloHasFailed), stalls));
        foreach (var act in acts)
        {
            await play.RunAsync(act);
            Judge($"----- end of {act}", Take(load), stalls);
        }

        await load.StopAsync();
        await cluster.RestartAsync();
        await load.ReadAllAsync(cluster.Front);
        Judge("all processes killed, and everything read again", Take(load).OnlyFailures, stalls);
        Report.Line($"{admin.Changes} changes, with {admin.Operations:N0} operations meanwhile");
        _report.RequireLinearizable(load.Histories);
        return _report.IsClean;
    }

    /// <summary>
    /// Every silo has a part of Orleans' own grain directory, so activations wait for one that fails. With that
    /// directory, a grain call may then fail, or wait up to a minute. An operation on a register may not.
    /// </summary>
    private static GapsTaken Take(MemberLoad load, bool siloHasFailed = false)
    {
        var (registers, grains) = (load.Take(), load.TakeGrainCalls());
        if (!siloHasFailed || !CampaignDefaults.AreKept || grains.Longest > TimeSpan.FromMinutes(1))
        {
            return registers.With(grains);
        }

        Report.Line($"{grains.Failures.Count} grain calls failed, longest gap {grains.Longest.TotalSeconds:N2} s");
        return registers;
    }

    private void Judge(string what, GapsTaken period, MachineStalls stalls)
    {
        _report.Require(what, period, gapMax + stalls.Excess - _stalled);
        _stalled = stalls.Excess;
    }
}
